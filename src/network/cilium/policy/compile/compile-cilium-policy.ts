/**
 * Compiles CiliumNetworkPolicy and CiliumClusterwideNetworkPolicy to rules. Mirrors pkg/policy and pkg/k8s/apis, Cilium
 * 1.16 to 1.19.
 */
import {
  endpointSelector,
  type SelectorRequirement,
  wildcardSelector,
} from '#network/cilium/identities/endpoint-selector'
import type { CompiledPolicy, Direction, PolicyRule, RuleAction } from '#network/policy/rules/policy-rule'
import type { CiliumPolicy, CiliumRuleEntry, CiliumSection, CiliumSpec } from '#objects/model/cilium-policy'
import { ciliumSupports } from '#objects/model/cilium-version'
import type { Cluster } from '#objects/model/cluster'
import { locationOf } from '#objects/model/meta'
import type { CiliumSettings } from '../options'
import { compilePeers, type PeerContext } from './peers'
import { compilePortGroups } from './ports'
import { type CiliumSubject, ciliumSubjectMatch } from './rule'
import { compileRequiresSelector, type SelectorScope, selectsInitIdentity, subjectSelector } from './selectors'

/** Returns one compiled policy per spec and direction that has rules. */
export function compileCiliumPolicy(
  policy: CiliumPolicy,
  cluster: Cluster,
  settings: CiliumSettings,
): readonly CompiledPolicy[] {
  return policy.specs.flatMap((spec) =>
    (['ingress', 'egress'] as const).flatMap((direction) =>
      compileDirection({ policy, spec, cluster, settings }, direction),
    ),
  )
}

type SpecContext = {
  readonly policy: CiliumPolicy
  readonly spec: CiliumSpec
  readonly cluster: Cluster
  readonly settings: CiliumSettings
}

function compileDirection(context: SpecContext, direction: Direction): readonly CompiledPolicy[] {
  const { policy, spec, cluster, settings } = context
  const allows = spec.sections[direction] ?? []
  const denies = spec.sections[`${direction}Deny`] ?? []
  if (allows.length + denies.length === 0) return []
  const scope: SelectorScope = {
    namespace: policy.isClusterwide ? '' : policy.meta.namespace,
    settings,
    matchesInit: selectsInitIdentity(spec.endpointSelector?.selector),
  }
  const peers: PeerContext = { cluster, settings, scope }
  return [
    {
      source: { ...locationOf(policy.meta), path: spec.path },
      tier: 'normal',
      priority: 0,
      direction,
      subject: ciliumSubjectMatch(`${spec.path}.${subjectKey(spec)}`, subjectIn(context, direction, scope)),
      isolates: isolates(spec, direction, settings),
      rules: [
        ...denies.flatMap((element) => rulesOf(element, 'deny', peers)),
        ...allows.flatMap((element) => rulesOf(element, 'allow', peers)),
      ],
    },
  ]
}

function subjectKey({ nodeSelector }: CiliumSpec): string {
  return nodeSelector === undefined ? 'endpointSelector' : 'nodeSelector'
}

function subjectIn({ spec, settings }: SpecContext, direction: Direction, scope: SelectorScope): CiliumSubject {
  const { endpointSelector: endpoints, nodeSelector: nodes, sections } = spec
  const selector =
    nodes !== undefined
      ? endpointSelector(nodes.selector)
      : endpoints === undefined
        ? wildcardSelector
        : subjectSelector(endpoints.selector, scope.namespace)
  const hasRequires = !ciliumSupports(settings.version, 'requiresRemoved')
  return {
    kind: nodes === undefined ? 'endpoints' : 'host',
    selector,
    requires: hasRequires ? requirementsOf(sections[direction] ?? [], scope) : [],
    requiresDeny: hasRequires ? requirementsOf(sections[`${direction}Deny` as CiliumSection] ?? [], scope) : [],
  }
}

function requirementsOf(elements: readonly CiliumRuleEntry[], scope: SelectorScope): readonly SelectorRequirement[] {
  return elements.flatMap(({ requires = [] }) =>
    requires.flatMap(({ selector }) => compileRequiresSelector(selector, scope).requirements),
  )
}

/** A direction with rules enables default deny, unless `enableDefaultDeny` turns it off. */
function isolates({ enableDefaultDeny }: CiliumSpec, direction: Direction, settings: CiliumSettings): boolean {
  return settings.hasDefaultDenySwitch ? (enableDefaultDeny[direction] ?? true) : true
}

function rulesOf(element: CiliumRuleEntry, action: RuleAction, context: PeerContext): readonly PolicyRule[] {
  const peers = compilePeers(element, context)
  return compilePortGroups(element).map(({ path, ports, consequences, detail }) => ({
    path,
    action,
    peers,
    ports,
    ...(consequences.length > 0 && { consequences }),
    detail,
  }))
}
