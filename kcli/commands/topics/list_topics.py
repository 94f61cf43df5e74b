"""kcli topics list: the names of the topics, or a table of them."""

from kcli.client.admin import Admin
from kcli.commands.topics.request import ListRequest, expression
from kcli.presentation import Presentation
from kcli.report import Report
from kcli.text.patterns import wildcard_advice
from kcli.topics.plan import selection as plan
from kcli.topics.render import topics as render


def list_topics(admin: Admin, request: ListRequest, presentation: Presentation) -> Report:
    if request.sizes or request.shows_traffic() or request.listing.is_given or presentation.is_terminal_view:
        # Imported late: scripts do not need kcli's own tables.
        from kcli.commands.topics import overview

        return overview.topic_list(admin, request, presentation)
    matches = plan.topic_matcher(expression(request.topic), exclude_internal=request.exclude_internal)
    topics = [listed for listed in admin.list_topics() if matches(listed.name)]
    return Report(render.names(topics), {"topics": render.listing_data(topics)}, advice=wildcard_advice(request.topic))
