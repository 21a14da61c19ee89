"""Step through a run of the reader's manager, beside the lines of code that caused each step.

`recorder` observes the run from outside, `narration` turns that into sentences, and `picture` draws
them for the player in `kcm_lite.viz.film`.
"""
