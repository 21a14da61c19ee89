"""A reader saves work and loads it, on the site and in Jupyter."""
