"""A notebook client that never has two requests in flight."""

from typing import Any

from nbclient import NotebookClient
from nbclient.output_widget import OutputWidget


class _RecordedOutput(OutputWidget):
    def sync_state(self) -> None:
        """Do not send the outputs back to the kernel.

        nbclient sends them on the socket on which it awaits the cell's reply. If that reply has
        already arrived, the send consumes its notification, and the cell never finishes.
        """


def new_client(*args: Any, **options: Any) -> NotebookClient:
    """Return a `NotebookClient` that can run cells with ``interact`` on a busy machine."""
    client = NotebookClient(*args, **options)
    client.widget_registry["@jupyter-widgets/output"]["OutputModel"] = _RecordedOutput
    return client
