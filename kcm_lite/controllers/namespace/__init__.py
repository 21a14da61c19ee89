"""The namespace controller empties a terminating namespace, pods first, and then finalizes it.

Start reading at the ``sync`` module, which contains the reconcile logic. The ``contents`` module
deletes the objects, and ``conditions`` reports what remains.
"""
