"""The startup file (``PYTHONSTARTUP``) of the kernels that the build and the tests run.

By default, Python's garbage collector scans the imported modules again and again, also at exit.
"""

import atexit
import gc

gc.set_threshold(200_000)
atexit.register(gc.freeze)
del atexit, gc  # a notebook must not find names that it has not defined
