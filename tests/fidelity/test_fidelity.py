"""``make fidelity`` resumes, but never reuses a result of other code."""

from tests.fidelity.__main__ import digest_of_inputs, measure


def test_a_second_run_repeats_only_what_failed(tmp_path):
    log = tmp_path / "log"
    script = "import sys; open(sys.argv[1], 'a').write(sys.argv[2]); sys.exit(int(sys.argv[2]))"
    commands = {"fails": ["-c", script, log, "1"], "passes": ["-c", script, log, "0"]}
    assert measure(commands, tmp_path / "progress") == ["fails"]
    assert measure(commands, tmp_path / "progress") == ["fails"]
    assert log.read_text() == "101"


def test_an_edit_starts_again_but_a_new_result_does_not(tmp_path):
    def digest_after(name, text):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
        return digest_of_inputs(tmp_path)

    first = digest_after("kcm_lite/job.py", "BASE = 10")
    assert digest_after("book/data/convergence.json", "{}") == first
    assert digest_after("kcm_lite/__pycache__/job.pyc", "compiled") == first
    assert digest_after("kcm_lite/job.py", "BASE = 1") != first
