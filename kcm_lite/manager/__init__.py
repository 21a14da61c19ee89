"""The controller manager process: flags, options, feature gates, startup and HTTPS endpoints.

``start`` builds and runs the controllers; the simulation and the command line use it.
"""
