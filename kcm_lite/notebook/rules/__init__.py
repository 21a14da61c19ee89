"""Test a reader's manager against the promises of the six chapters.

A rule is one promise, with a short story that tries to break it::

    @rule("Create and delete pods", "is_active")
    def replaces_a_terminating_pod(start: Start) -> None:
        '''A terminating pod is replaced before it is gone.

        The only pod of a ReplicaSet is deleted, and needs three seconds to stop.
        '''
        story = start(replica_set(1))
        story.run_for(10)
        story.delete(story.pod(1))
        story.run_for(2)
        story.expect_active(2)

A failure shows the docstring, links to the section, and names the book's functions as a hint.

A rule sees only ``run``, ``new_config`` and what reaches the API server, so it must accept any
correct manager. It allows for Events, for another order of writes and for a second of delay. The
chapters invite the reader to change constants, so only a rule about Kubernetes' values may depend
on one. It must also pass at the end of its own chapter, without the code of later ones.
"""
