# The documented API of this subpackage.
# isort: skip_file

# Metadata
from kcm_lite.api.meta import Object as Object
from kcm_lite.api.meta import Struct as Struct
from kcm_lite.api.meta import ObjectMeta as ObjectMeta
from kcm_lite.api.meta import OwnerReference as OwnerReference
from kcm_lite.api.meta import Condition as Condition
from kcm_lite.api.meta import LabelSelector as LabelSelector
from kcm_lite.api.meta import DeleteOptions as DeleteOptions
from kcm_lite.api.meta import replace as replace
from kcm_lite.api.meta import controller_of as controller_of
from kcm_lite.api.meta import object_key as object_key
from kcm_lite.api.meta import split_key as split_key

# Kinds
from kcm_lite.api.core import Namespace as Namespace
from kcm_lite.api.core import Node as Node
from kcm_lite.api.core import Pod as Pod
from kcm_lite.api.core import PodSpec as PodSpec
from kcm_lite.api.core import PodTemplateSpec as PodTemplateSpec
from kcm_lite.api.core import Container as Container
from kcm_lite.api.core import ReplicationController as ReplicationController
from kcm_lite.api.core import ResourceQuota as ResourceQuota
from kcm_lite.api.core import LimitRange as LimitRange
from kcm_lite.api.core import ConfigMap as ConfigMap
from kcm_lite.api.core import Event as Event
from kcm_lite.api.core import PersistentVolumeClaim as PersistentVolumeClaim
from kcm_lite.api.apps import Deployment as Deployment
from kcm_lite.api.apps import ReplicaSet as ReplicaSet
from kcm_lite.api.apps import StatefulSet as StatefulSet
from kcm_lite.api.apps import DaemonSet as DaemonSet
from kcm_lite.api.apps import ControllerRevision as ControllerRevision
from kcm_lite.api.batch import Job as Job
from kcm_lite.api.batch import CronJob as CronJob
from kcm_lite.api.coordination import Lease as Lease
from kcm_lite.api.autoscaling import HorizontalPodAutoscaler as HorizontalPodAutoscaler
from kcm_lite.api.policy import PodDisruptionBudget as PodDisruptionBudget
from kcm_lite.api.services import Service as Service
from kcm_lite.api.services import Endpoints as Endpoints
from kcm_lite.api.services import EndpointSlice as EndpointSlice
from kcm_lite.api.services import ServiceAccount as ServiceAccount
from kcm_lite.api.kinds.rawkinds import Secret as Secret
from kcm_lite.api.kinds.rawkinds import Ingress as Ingress
from kcm_lite.api.kinds.rawkinds import NetworkPolicy as NetworkPolicy
from kcm_lite.api.kinds.rawkinds import Role as Role
from kcm_lite.api.kinds.rawkinds import RoleBinding as RoleBinding

# Custom kinds
from kcm_lite.api.scheme import Resource as Resource
from kcm_lite.api.scheme import Rules as Rules
from kcm_lite.api.scheme import Scaling as Scaling
from kcm_lite.api.scheme import register as register
from kcm_lite.api.scheme import unregister as unregister
from kcm_lite.api.validation.field import required as required
from kcm_lite.api.validation.field import invalid as invalid

# Manifests, selectors and quantities
from kcm_lite.api.codec.yaml import load_documents as load_documents
from kcm_lite.api.codec.yaml import read_path as read_path
from kcm_lite.api.codec.yaml import dump as dump
from kcm_lite.api.codec.yaml import ManifestError as ManifestError
from kcm_lite.api.codec.documents import Document as Document
from kcm_lite.api.codec.serial import decode as decode
from kcm_lite.api.codec.serial import to_wire as to_wire
from kcm_lite.api.selectors import Selector as Selector
from kcm_lite.api.selectors import parse_selector as parse_selector
from kcm_lite.api.selectors import label_selector_as_selector as label_selector_as_selector
from kcm_lite.api.quantity import Quantity as Quantity
from kcm_lite.api.quantity import parse_quantity as parse_quantity

# Requests and errors
from kcm_lite.api.request import Request as Request
from kcm_lite.api.request import ObjectList as ObjectList
from kcm_lite.api.request import WatchEvent as WatchEvent
from kcm_lite.api.errors import StatusError as StatusError
from kcm_lite.api.errors import AlreadyExists as AlreadyExists
from kcm_lite.api.errors import BadRequest as BadRequest
from kcm_lite.api.errors import Conflict as Conflict
from kcm_lite.api.errors import Expired as Expired
from kcm_lite.api.errors import Forbidden as Forbidden
from kcm_lite.api.errors import Invalid as Invalid
from kcm_lite.api.errors import NotFound as NotFound
from kcm_lite.api.errors import TooManyRequests as TooManyRequests
