"""Bind PersistentVolumeClaims (PVCs) to PersistentVolumes (PVs), and release the PVs afterwards.

A binding is two references, ``claimRef`` in the PV and ``volumeName`` in the PVC. They cannot be
written atomically, so each sync completes or undoes a binding that it finds half done.

See: chapter *Volumes*; upstream ``pkg/controller/volume/persistentvolume``.
"""
