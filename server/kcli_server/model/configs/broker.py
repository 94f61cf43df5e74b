"""All configs of a broker or controller, by name.

Each `broker_...` module has the configs of one subject. The configs in RATES can only be set dynamically.
"""

from kcli_server.model.configs.broker_extensions import EXTENSIONS
from kcli_server.model.configs.broker_groups import GROUPS
from kcli_server.model.configs.broker_node import NODE
from kcli_server.model.configs.broker_replication import RATES, REPLICAS
from kcli_server.model.configs.broker_security import SECURITY
from kcli_server.model.configs.broker_storage import STORAGE
from kcli_server.model.configs.broker_tiering import TIERING
from kcli_server.model.configs.definition import Table, table

BROKER: Table = table(*(part.values() for part in (NODE, STORAGE, REPLICAS, GROUPS, TIERING, SECURITY, EXTENSIONS)))
DYNAMIC: Table = table(BROKER.values(), RATES.values())
