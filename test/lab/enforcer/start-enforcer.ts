/** The lab's NetworkPolicy enforcer: installs the rules on every node, one change of a policy at a time. */
import type { Json } from '../control-plane'
import { eventually } from '../eventually'
import type { Lab } from '../lab'
import { watchObjects } from '../watch-objects'
import { type Denial, type EnforcedObjects, renderRuleset } from './render-ruleset'

export type Enforcer = {
  /** Resolves when the nodes enforce the objects that the API server has now. */
  readonly settle: () => Promise<void>
  /** Runs `work`, and keeps each state of the policies that it causes in effect until `check` has resolved. */
  readonly stepThrough: (work: () => Promise<unknown>, check: () => Promise<void>) => Promise<number>
  /** Makes one node allow everything, as an agent that fails open does. Without a name, all nodes enforce again. */
  readonly failOpen: (node?: string) => Promise<void>
  /** Changes the objects that each node enforces, as a plugin that is slow or incomplete does. */
  readonly distort: (distortion: Distortion | undefined) => Promise<void>
  /** Makes one node allow the packets that match these nftables expressions, as a plugin that misses a path does. */
  readonly exempt: (node: string, matches: readonly string[]) => Promise<void>
  /** Adds a pod that the enforcer `awaits` to the rules. Until then, that pod is open, and no selector matches it. */
  readonly notice: (uid: string) => Promise<void>
  readonly stop: () => void
}

type Distortion = (objects: EnforcedObjects, node: string) => EnforcedObjects

type Kind = keyof EnforcedObjects

const paths: Readonly<Record<Kind, string>> = {
  namespaces: '/api/v1/namespaces',
  pods: '/api/v1/pods',
  policies: '/apis/networking.k8s.io/v1/networkpolicies',
  clusterPolicies: '/apis/policy.networking.k8s.io/v1alpha2/clusternetworkpolicies',
  ciliumPolicies: '/apis/cilium.io/v2/ciliumclusterwidenetworkpolicies',
}

/**
 * A node drops what is denied, unless `denials` says otherwise. `stepThrough` resolves to the number of states.
 * It enforces a cluster-wide kind if the API server has it by now.
 */
export async function startEnforcer(
  lab: Lab,
  denials: Readonly<Record<string, Denial>> = {},
  awaits: (pod: Json) => boolean = () => false,
): Promise<Enforcer> {
  const { groups } = await lab.api('GET', '/apis')
  const served = ['/api/', ...groups.map(({ name }: Json) => `/apis/${name}/`)]
  const kinds = (Object.keys(paths) as Kind[]).filter((kind) => served.some((start) => paths[kind].startsWith(start)))
  const stopping = new AbortController()
  const objects: Record<Kind, Map<string, Json>> = {
    namespaces: new Map(),
    pods: new Map(),
    policies: new Map(),
    clusterPolicies: new Map(),
    ciliumPolicies: new Map(),
  }
  const noticed = new Set<string>()
  const installed = new Map<string, string>()
  const exemptions = new Map<string, readonly string[]>()
  let queue = Promise.resolve()
  let failure: unknown
  let distortion: Distortion | undefined
  let afterPolicyChange: (() => Promise<void>) | undefined

  /** Resolves to whether any node's rules have changed. */
  async function install(): Promise<boolean> {
    const present = Object.fromEntries(
      Object.entries(objects).map(([kind, known]) => [kind, [...known.values()]]),
    ) as EnforcedObjects
    const all = { ...present, pods: present.pods.filter((pod) => noticed.has(pod.metadata.uid) || !awaits(pod)) }
    const changed = lab.nodes
      .map((node) => ({
        node,
        input: renderRuleset(
          distortion?.(all, node.name) ?? all,
          node.name,
          denials[node.name] ?? 'drop',
          exemptions.get(node.name),
        ),
      }))
      .filter(({ node, input }) => installed.get(node.name) !== input)
    await Promise.all(changed.map(({ node, input }) => node.run(['nft', '-f', '-'], { input })))
    for (const { node, input } of changed) installed.set(node.name, input)
    return changed.length > 0
  }

  async function take(kind: Kind, object: Json, isDeleted: boolean): Promise<void> {
    if (stopping.signal.aborted) return
    if (isDeleted) objects[kind].delete(object.metadata.uid)
    else objects[kind].set(object.metadata.uid, object)
    if ((await install()) && kind === 'policies') await afterPolicyChange?.()
  }

  async function isCurrent(kind: Kind): Promise<boolean> {
    const { items } = await lab.api('GET', paths[kind])
    await queue
    const known = objects[kind]
    const isKnown = ({ metadata }: Json) =>
      known.get(metadata.uid)?.metadata.resourceVersion === metadata.resourceVersion
    return items.length === known.size && items.every(isKnown)
  }

  async function settle(): Promise<void> {
    for (const kind of kinds) await eventually(`the enforcer to read the ${kind}`, () => isCurrent(kind), 120_000)
    await queue
    if (failure !== undefined) throw failure
  }

  async function stepThrough(work: () => Promise<unknown>, check: () => Promise<void>): Promise<number> {
    let states = 0
    afterPolicyChange = () => {
      states++
      return check()
    }
    try {
      await work()
      await settle()
      return states
    } finally {
      afterPolicyChange = undefined
    }
  }

  function failOpen(open?: string): Promise<void> {
    return distort((all, node) =>
      node === open ? { ...all, policies: [], clusterPolicies: [], ciliumPolicies: [] } : all,
    )
  }

  function distort(next: Distortion | undefined): Promise<void> {
    distortion = next
    queue = queue.then(async () => void (await install()))
    return queue
  }

  async function notice(uid: string): Promise<void> {
    noticed.add(uid)
    if (!stopping.signal.aborted) await distort(distortion)
  }

  function exempt(node: string, matches: readonly string[]): Promise<void> {
    exemptions.set(node, matches)
    return distort(distortion)
  }

  for (const node of lab.nodes) {
    // Without these settings, which are private to the namespace, the kernel would limit the rate of the ICMP errors.
    await node.run(['sh', '-ec', 'cd /proc/sys/net; echo 0 >ipv4/icmp_ratemask; echo 0 >ipv6/icmp/ratelimit'])
  }
  for (const kind of kinds) {
    const receive = (object: Json, isDeleted: boolean): void => {
      queue = queue
        .then(() => take(kind, object, isDeleted))
        .catch((error) => {
          failure ??= error
        })
    }
    await watchObjects(lab, paths[kind], receive, stopping.signal)
  }
  await settle()
  return { settle, stepThrough, failOpen, distort, exempt, notice, stop: () => stopping.abort() }
}
