/** The SQL that decides which rows of `flows f` are added up: those that a review cannot tell apart. */

/** SQL that is true if the label column is set and not empty. A policy cannot select a pod without labels. */
const hasLabels = (column: string): string =>
  `f.${column} is not null and f.${column} is distinct from (select labels_id from label_sets where labels = '{}')`

/** Host-network pods have no labels for policies, and node-local peers are identified by address. */
const isOwnOfMany = `(f.pod_end is not null and f.pod_end not in (select end_id from edge_ends where kind <> 'pod' or workload_name is null)
  and ${hasLabels('pod_labels_id')})`
const isPeerOfMany = `(f.peer_kind = 'pod' and f.peer_workload_name is not null and f.peer_end is not null
  and ${hasLabels('peer_labels_id')} and f.peer_ip !~ '^(127\\.|169\\.254\\.|0\\.0\\.0\\.0$|fe[89ab]|::)')`

/**
 * A row stays as it is if its peer depends on its exact time, because the address had an owner at another time.
 * So does a row with traffic of another day, whose days and daily bytes are unknown.
 */
const isSummable = `((f.peer_kind is not null or f.inferred_kind is null and f.peer_outcome is distinct from 'rejected')
  and (f.first_seen at time zone 'UTC') >= f.day)`

/** True if the row is added up with those of the other pods of its workload that have the same labels. */
export const isOfReplicaSql = `(${isSummable} and ${isOwnOfMany})`

const joined = (...parts: readonly string[]): string => `concat(${parts.join(`, E'\\x1f', `)})`
const port = `case f.direction when 'INGRESS' then f.own_port else f.peer_port end`

/** A review tells a port that the kernel has chosen from a fixed one by the number of pods that serve it. */
const firstKernelPort = 32_768

/** Whether a client that is not a pod is the pod's own node depends on the pod. */
const dependsOnPod = `f.direction = 'INGRESS' and (f.own_port >= ${firstKernelPort}
  or f.peer_kind = 'node' or f.peer_kind is null and f.peer_range <> 'internet')`

const own = `case when ${isOwnOfMany} and (${dependsOnPod}) is not true then ${joined('f.pod_end', 'f.pod_labels_id')}
  else ${joined('f.pod_end', 'f.pod_labels_id', 'f.pod_namespace', 'f.pod_name', 'f.pod_uid', 'f.pod_ip')} end`

const namedPeer = joined(
  ...[
    'f.peer_ip',
    'f.peer_kind',
    'f.peer_namespace',
    'f.peer_name',
    'f.peer_uid',
    'f.peer_labels_id',
    'f.peer_outcome',
  ],
  `f.peer_kind = 'node' and f.peer_name = f.detail ->> 'node'`,
  // The objects of a review can show an owner that the broker has never seen, from some day on.
  `case when f.peer_kind is null and f.peer_range <> 'internet' then f.day end`,
)

const peer = `case when ${isPeerOfMany} and (f.direction = 'EGRESS' and f.peer_port >= ${firstKernelPort}) is not true
  then ${joined('f.peer_end', 'f.peer_labels_id')} else ${namedPeer} end`

/** The selector of a Service stands for its pods. Every other fact of the details counts, also one that a later agent adds. */
const detail = `jsonb_hash_extended(case
  when f.peer_kind = 'service' and ${hasLabels('peer_labels_id')} and f.detail #>> '{backend,workload,name}' is not null
  then (f.detail - 'node') #- '{backend,name}' #- '{backend,address}' else f.detail - 'node' end, 0)`

const purpose = ['f.direction', 'f.protocol', port, 'f.decision', 'f.peer_ip = f.pod_ip', `f.detail -> 'node' is null`]

/** A 64-bit hash that the rows of one sum share. */
export const connectionKeySql = `hashtextextended(case when ${isSummable} then ${joined(own, peer, detail, ...purpose)}
  else ${joined('f.day', 'f.flow_key')} end, 0)`
