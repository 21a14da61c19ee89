"""The exercises of *Options to config* accept any correct answer and explain typical mistakes."""

import pytest

from kcm_lite.manager.flags import flags_of, parse
from kcm_lite.manager.groups import KubeControllerManagerConfiguration as Component
from kcm_lite.manager.options import new_options
from kcm_lite.manager.settings import set_defaults, to_internal, to_versioned
from kcm_lite.manager.validation import Problem, positive
from kcm_lite.notebook.answers import evaluate
from tests.support.exercise_solutions import load_options, reject_unknown


def validator(selects=lambda flag: "concurrent" in flag, invalid=lambda count: count < 1):
    return lambda values, names: [
        Problem("too few workers", flag)
        for flag in values
        if selects(flag) and invalid(values[flag])
    ]


def test_a_generator_of_existing_checks_passes():
    def validate(values, names):
        for flag in reversed(values):
            if "concurrent" in flag:
                yield from positive(flag)(values, names)

    feedback = evaluate("options.validate_workers", validate)
    assert feedback.passed and "3 of its 3 pods" in feedback.plot.caption


@pytest.mark.parametrize(
    ("answer", "explanation"),
    [
        (validator(invalid=lambda count: count < 0), "created 0 of 3 pods"),
        (validator(invalid=lambda count: count == 0), "negative count"),
        (validator(invalid=lambda count: count <= 1), "below 1"),
        (validator(selects=lambda flag: flag.startswith("concurrent")), "anywhere"),
        (validator(invalid=lambda count: count in (0, -2)), "instead of listing"),
        (validator(selects=lambda flag: "concurrent" in flag and "gc" not in flag), "one rule"),
        (validator(invalid=lambda count: not 0 < count <= 100), "from 1 up"),
        (lambda *args: validator()(*args)[:1], "keep going"),
        (lambda *args: validator()(*args) or None, "returned None"),
        (lambda *args: ["too few workers"], "Problem objects"),
        (lambda *args: [Problem("too few workers")], "flag's name"),
    ],
)
def test_validation_mistakes_are_explained(answer, explanation):
    feedback = evaluate("options.validate_workers", answer)
    assert not feedback.passed and explanation in feedback.message


def merge(base, overrides):
    if not isinstance(base, dict):
        return overrides
    return base | {key: merge(base[key], value) for key, value in overrides.items()}


def load(file, args):
    options = new_options(to_internal(Component, merge(set_defaults(Component, {}), file)))
    parse(flags_of(options), args)
    return options


def applies_the_file_last(file, args):
    return new_options(to_internal(Component, merge(to_versioned(load({}, args)), file)))


def test_merging_the_file_by_hand_passes():
    def answer(file, args):
        reject_unknown(file, set_defaults(Component, {}))
        return load(file, args)

    feedback = evaluate("options.load_strictly", answer)
    assert feedback.passed
    assert "file: 2 workers" in [line["name"] for line in feedback.plot.figure["data"]]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("answer", "explanation"),
    [
        (lambda file, args: load({}, args), "is 5 but should be 2"),
        (lambda file, args: load(file, []), "ran 2 workers"),
        (applies_the_file_last, "Parse the flags last"),
        (lambda file, args: load(file | {"Generic": {}}, args), "the whole file"),
        (
            lambda file, args: load(file | {"JobController": {}, "DeploymentController": {}}, args),
            "any group",
        ),
        (lambda file, args: load(file, [a for a in args if "replicaset" in a]), "any flag"),
        (lambda file, args: parse(flags_of(new_options()), args), "returned list"),
        (lambda file, args: load({}, ["--concurrent-replicaset-syncs=-1"]), "ran 0 workers"),
        (lambda file, args: load({}, ["--concurrent-replicaset-syncs=9999999"]), "9999999 workers"),
    ],
)
def test_loading_mistakes_are_explained(answer, explanation):
    feedback = evaluate("options.load_strictly", answer)
    assert not feedback.passed and explanation in feedback.message


def rejects(is_wrong, message):
    def answer(file, args):
        if is_wrong(file):
            raise ValueError(message)
        return load_options(file, args)

    return answer


@pytest.mark.slow
@pytest.mark.parametrize(
    ("answer", "explanation"),
    [
        (load_options, "ignored the misspelled field 'qsp'"),
        (rejects(lambda file: "qsp" in str(file), "qsp"), "misspelled field 'ConcurrentSyncs'"),
        (rejects(lambda file: "qsp" in str(file), "invalid"), "names the unknown field"),
        (lambda file, args: load({}, args), "is 5 but should be 2"),
    ],
)
def test_strict_loading_mistakes_are_explained(answer, explanation):
    feedback = evaluate("options.load_strictly", answer)
    assert not feedback.passed and explanation in feedback.message
