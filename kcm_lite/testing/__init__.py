"""A pytest plugin and assertions for testing your own manifests, controllers and operators.

``plugin`` defines the fixtures, which pytest discovers automatically. ``assertions`` works with any
test runner.
"""
