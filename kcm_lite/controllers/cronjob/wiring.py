"""Register the CronJob controller."""

from __future__ import annotations

from kcm_lite.api.batch import CronJob
from kcm_lite.controllers.cronjob.handlers import build
from kcm_lite.controllers.cronjob.types import AGENT
from kcm_lite.controllers.registry import register_controller

register_controller(AGENT, build, kind=CronJob, queue="cronjob")
