"""The Python that runs in the reader's browser. The build packs this whole folder."""
