"""Keep a simulation from running without end, or filling the memory.

The reference page *Limits* states each limit, so change it together with the code.
"""
