"""The settings of the brokers' authorizer, which decide in addition to ACLs."""

from kcli.client import Admin
from kcli.errors import Refused
from kcli.model import ConfigResource
from kcli.model.acls import ALLOW_IF_NO_ACL, AUTHORIZER, SUPER_USERS, AuthorizerSettings
from kcli.plan import rights


def settings(admin: Admin) -> AuthorizerSettings:
    """The settings of one broker."""
    broker = ConfigResource("broker", str(admin.describe_cluster().brokers[0].id))
    answer = admin.describe_configs([broker], [SUPER_USERS, ALLOW_IF_NO_ACL, AUTHORIZER])[broker]
    values = None if isinstance(answer, Refused) else {setting.name: setting.value for setting in answer}
    return rights.authorizer_settings(values)
