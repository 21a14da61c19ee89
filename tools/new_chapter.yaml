# The cells that new_chapter.py writes. Names and IDs include the chapter's name, to be unique.
- id: title
  text: |-
    # $title

    A finished pod stays in the cluster until something deletes it. In this chapter, you write a controller that does so after a delay.

    <!-- launch-links -->

    $notice<a href="guides/edit_and_export_the_code.ipynb">save your work</a> often, because <b>idle sessions are deleted</b>.</p>
- id: setup
  tags: [setup, hide-input]
  code: |-
    # Import the book's helpers, and load your package
    from kcm_lite.notebook import Control, Plot, explore, open_chapter, workload
    from kcm_lite.sim import Sandbox

    open_chapter($number)
- id: controller-text
  text: |-
    ## Write the controller

    If a finished pod is not yet old enough, the sync requeues its key for later.
- id: controller
  code: |-
    #| export mini.$name
    """This controller deletes finished pods after a delay."""

    from .client import Client
    from .controller import Controller
    from .informer import Informers
    from .job import finished_at
    from .objects import is_terminating
    from .pods import has_finished

    ${NAME}_DELAY = 30  # seconds


    async def sync_$name(controller: Controller, key: str) -> None:
        """Delete a pod if it finished long enough ago."""
        pod = controller.cache.get(key)
        if pod is None or is_terminating(pod) or not has_finished(pod):
            return
        age = controller.client.now() - finished_at(pod)
        remaining = ${NAME}_DELAY - age
        if remaining > 0:
            controller.queue.add_after(key, remaining)
        else:
            await controller.client.delete(pod)


    def new_${name}_controller(
        client: Client,
        informers: Informers,
    ) -> Controller:
        """Return a controller that watches pods."""
        return Controller(client, informers, "Pod", sync_$name)
- id: experiment-text
  text: |-
    ## Run it

    The manager starts the new controller beside the others. A Job then runs five pods in turn, for ten seconds each.
- id: experiment
  code: |-
    def pods_over_time():
        known = dict(CONTROLLERS)
        known["$name"] = new_${name}_controller
        sandbox = Sandbox().start(run, new_config(known=known))
        sandbox.apply(workload("Job", "report", command="sleep 10", completions=5))
        counts = []
        for second in range(150):
            counts.append((second, len(sandbox.read_all("pods"))))
            sandbox.run_for(1)
        return counts


    seconds, left = pods_over_time()[-1]
    print(f"{left} pods are left after {seconds} s")
- id: widget-text
  text: |-
    ## Change the delay

    A longer delay leaves more time to read a pod's logs, but the cluster stores more pods.
- id: widget
  tags: [widget]
  code: |-
    # Widget: the number of pods over time
    from unittest.mock import patch


    def stored_pods(delay):
        module = "my_manager.$name"
        with patch.multiple(module, ${NAME}_DELAY=delay):
            counts = pods_over_time()
        peak_time, peak = max(counts, key=lambda point: point[1])
        return Plot.lines(
            {"stored": counts},
            f"The number of pods peaked at {peak}.",
            y="pods",
            marks=[(peak_time, "peak")],
        )


    explore(
        stored_pods,
        "How many pods does the cluster store?",
        {"delay": Control([5, 15, 30, 60], "delay", "s")},
        start=lambda: {"delay": ${NAME}_DELAY},
    )
- id: scratch-text
  text: |-
    ## Try your own code

    <!-- finished-files -->
- id: scratch
  tags: [scratch]
  code: "# Write your code here."
- id: save-text
  text: |-
    ## Save your work

    <!-- save-work -->

    <p class="kcm-jupyter">Choose <b>File &gt; Save All</b>, run this cell, and click its link. To load that file, see <i>Save and load your work</i> in <a href="index.ipynb">the home notebook</a>, or use the site.</p>
- id: save
  tags: [download, remove-cell, skip-execution]
  code: |-
    from kcm_lite.notebook import download_work

    my_work = download_work()
