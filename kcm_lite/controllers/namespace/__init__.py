"""The namespace controller empties a terminating namespace, pods first, and then finalizes it.

Start with ``sync``. ``contents`` deletes the objects, and ``conditions`` reports what remains.
"""
