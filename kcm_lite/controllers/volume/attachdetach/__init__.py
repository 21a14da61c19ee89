"""Attach CSI volumes to the nodes whose pods need them, and detach them afterwards.

The controller creates a VolumeAttachment, which the driver's external attacher carries out. It then
lists the volume in the node's ``volumesAttached``, so that the kubelet mounts it. The kubelet lists
the volume in ``volumesInUse`` until it is safe to detach.

Each sync reconciles one volume, identified by its unique name. The desired state comes from the
pods and the actual state from the VolumeAttachments, so a restart loses only the timers.

See: chapter *Volumes*; upstream ``pkg/controller/volume/attachdetach`` and ``pkg/volume/csi``.
"""
