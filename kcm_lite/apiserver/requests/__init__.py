"""Request options, such as paging and field validation, and what depends on the caller.

Dry run, paging, field validation and the field manager are fields of a ``Request``, so they work
for every caller. ``kcm-lite serve`` and the Sandbox fill them in from the URL and the body with one
translation, `rest`, which needs no aiohttp. `url` parses each URL once. ``serve`` adds
authentication and media types, and the Sandbox adds its log of requests.

A custom resource is converted to the request's version when it is read, and to the storage version
before it is stored.
"""
