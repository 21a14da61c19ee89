"""The rules of the package's layout that the import contracts cannot express."""

from graphlib import TopologicalSorter

import grimp


def test_the_modules_of_the_api_server_import_each_other_without_a_cycle():
    """Its folders are subjects and not layers, so only single modules have an order."""
    graph = grimp.build_graph("kcm_lite", cache_dir=None)
    modules = graph.find_descendants("kcm_lite.apiserver")
    imports = {name: graph.find_modules_directly_imported_by(name) & modules for name in modules}
    assert any(imports.values())
    TopologicalSorter(imports).prepare()
