"""Run the notebooks during the build, and cache their outputs."""
