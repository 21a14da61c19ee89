"""The Python that runs in Pyodide, in the reader's browser. The build packs this whole folder."""
