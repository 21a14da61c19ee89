"""Ask the questions of the site's editor, under CPython."""

import json

from kcm_book.in_pyodide.analysis import questions


def ask(asks, code="", cell="feature-events", **more):
    """The cursor is at the dollar sign."""
    question = {"asks": asks, "cell": cell, "drafts": {}, "position": code.find("$")}
    if asks != "problems":
        code = code.replace("$", "")
    return json.loads(questions.answer(json.dumps(question | {"code": code} | more)))


def offered(code, **more):
    return {option["label"] for option in ask("complete", code, **more)}
