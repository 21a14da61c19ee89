import pytest

from kcm_lite.util.spelling import closest, closest_ignoring_case, misspelling_of


def test_closest_needs_enough_similarity():
    assert closest("scal", ["undo", "scale", "scaleDown"]) == "scale"
    assert closest("scal", ["scale"], cutoff=0.95) == ""
    assert closest("scal", []) == ""


def test_ignoring_case_returns_the_known_spelling():
    assert closest("JOB", ["Job"]) == ""
    assert closest_ignoring_case("JOB", ["Pod", "Job"]) == "Job"


@pytest.mark.parametrize(
    ("word", "meant"),
    [("SuccesfulCreate", "SuccessfulCreate"), ("SuccessfulDelete", ""), ("NodeNotReady", "")],
)
def test_another_valid_word_is_not_a_misspelling(word, meant):
    assert misspelling_of(word, ["SuccessfulCreate", "NodeReady"]) == meant
