"""What ``kcm-lite simulate`` does: run manifests with a change, and judge the outcome.

``inputs/`` turns the files and the options into a scenario, which ``kcm_lite.sim`` runs.
``findings/`` then examines the run, and `results` collects what the reports show.
`context` carries what they need to know about the input.
"""
