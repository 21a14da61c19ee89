"""Released names of `kcm_lite.serve.app`. Unlike the other old modules, it required aiohttp."""

from kcm_lite._compat import serve  # noqa: F401 (adds the released attributes of other classes)
from kcm_lite._compat.api import ServedKinds
from kcm_lite.serve._http.handler import ApiHandler

ApiHandler.served = property(lambda self: ServedKinds(self.live.extensions))  # type: ignore[attr-defined]
