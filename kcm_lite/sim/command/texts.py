"""The examples and notes printed at the end of ``--help``."""

START = """\
try:
  kcm-lite simulate example:web
  kcm-lite simulate example:deployment --set-image registry.example/shop:2 --fail-ready 20%
  kcm-lite simulate example:job --fail 30% --duration 20s..40s

Run "kcm-lite COMMAND --help" for more information about a command.
"""

EPILOG = """\
examples:
  # Simulate a manifest for one minute
  kcm-lite simulate web.yaml

  # Simulate all manifests in a directory
  kcm-lite simulate k8s/ --until 5m --nodes 10

  # Read manifests from standard input
  helm template . | kcm-lite simulate -

  # Roll out a new image where one pod in five never becomes ready
  kcm-lite simulate web.yaml --set-image app:2 --fail-ready 20%

  # Roll out a new image, and roll it back ten seconds later
  kcm-lite simulate web.yaml --set-image app:2 --do "undo, at: 40"

  # Simulate a node failure after 30 seconds
  kcm-lite simulate web.yaml --do "nodeDeath, node: 1" --until 10m

  # Run a Job in which 30% of the pods fail
  kcm-lite simulate job.yaml --fail 30% --duration 20s..40s

  # Explain the controllers' decisions about a Deployment
  kcm-lite simulate web.yaml --explain deploy/web

  # Run a scenario and write an HTML report
  kcm-lite simulate scenario.yaml --html run.html

A scenario is a YAML document that defines objects, timed actions, pod behavior
and assertions. See the scenario reference in the book for the format.

exit codes:
  0  the simulation finished and all assertions passed
  1  an assertion failed
  2  the input is invalid
"""
