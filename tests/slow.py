"""The tests that ``make test`` leaves to ``make test-all``, as prefixes of their IDs in tests/.

Every test that uses the ``control_plane`` fixture is slow too.
"""

SLOW = (
    # Real control planes, and other programs
    "differential/",
    "node/",
    "parity/",
    "book/test_guides.py::test_a_guide_works_with_a_served_cluster",
    "book/test_guides.py::test_the_controller_manager_guide",
    "cli/test_examples.py::test_an_example_and_the_commands",
    "manager/test_process.py",
    "remote/test_manager.py",
    "serve/test_helm.py",
    "serve/test_kubectl.py",
    "serve/test_long_running.py",
    "serve/test_resilience.py",
    "serve/test_webhooks.py::test_advancing_the_clock_waits",
    "serve/test_webhooks.py::test_strict_mode_calls_each_webhook_once",
    "serve/test_webhooks.py::test_the_writes_of_controllers_wait",
    "testing/test_isolation.py",
    "testing/test_search.py::test_the_small_manager",
    "testing/test_search_command.py",
    "testing/test_served_notices.py",
    "testing/test_shared.py",
    "viz/test_sweep.py::test_a_script_can_sweep",
    "viz/test_sweep.py::test_dask",
    # Whole chapters, exports and Sphinx builds
    "book/test_first_part.py::test_the_experiments_match_the_text",
    "book/test_guides.py::test_the_publish_guide",
    "notebook/test_chapters.py::test_an_edit_to_an_exported_cell",
    "notebook/test_chapters.py::test_the_invited_edit",
    "notebook/test_equivalence.py",
    "notebook/test_export.py",
    "notebook/test_project.py",
    "compat/test_first_part.py",
    "tools/test_book.py",
    "tools/test_live.py::test_a_book_without_the_files",
    "workbook/test_kernel.py",
    "workbook/test_site.py::test_every_cell_prints",
    # Many seeds, faults or vectors
    "conformance/test_convergence.py",
    "conformance/test_mutation.py::test_seeded_mutants",
    "conformance/test_vectors.py",
    "controllers/test_edits.py::test_an_exported_edit",
    "controllers/test_trackers.py::test_trackers_do_not_change_the_trace",
    "mini/test_properties.py",
    "sim/test_faults_recovery.py",
    "sim/test_random.py",
    "sim/test_scoring.py::test_the_incremental_choice",
)
