import { expect, test } from 'vitest'
import { parseCluster } from '#objects/manifests/parse-cluster'
import { lintTrafficPolicies } from './lint-traffic-policies'

const head = (name: string): string => `apiVersion: portolan.dev/v1alpha1
kind: TrafficPolicy
metadata: {namespace: tenant, name: ${name}}
`

const policy = (rules: string, { name = 'web', stateful = true } = {}): string =>
  `${head(name)}spec:\n  stateful: ${stateful}\n  rules:\n${rules
    .trim()
    .split('\n')
    .map((rule) => `    - ${rule.trim()}`)
    .join('\n')}\n`

const binding = (refs: string, name = 'web-0'): string => `---
apiVersion: portolan.dev/v1alpha1
kind: TrafficPolicyBinding
metadata: {namespace: tenant, name: ${name}}
spec: {vpcAttachmentRef: {name: web-0}, ${refs}}
`

const attachment = `---
apiVersion: portolan.dev/v1alpha1
kind: VPCAttachment
metadata: {namespace: tenant, name: web-0}
spec: {}
`

function lint(text: string) {
  const { value, findings } = parseCluster(text)
  expect(findings.filter(({ severity }) => severity === 'error')).toEqual([])
  return lintTrafficPolicies(value).map(({ code, path, message, hint }) => ({ code, path, message, hint }))
}

const codes = (text: string): readonly string[] => lint(text).map(({ code }) => code.slice('traffic-policy.'.length))

test('a simple policy gives no finding', () => {
  expect(lint(policy('{name: a, action: Allow, match: {protocols: [TCP], destinationPorts: [{from: 80}]}}'))).toEqual(
    [],
  )
})

test('a policy without rules denies everything', () => {
  expect(codes(`${head('web')}spec: {rules: []}\n`)).toEqual(['denies-all'])
})

test('a rule after a match-all rule is reported as unreachable', () => {
  expect(lint(policy('{name: all, action: Allow}\n{name: bad, action: Deny, match: {sources: [fd00::/8]}}'))).toEqual([
    {
      code: 'traffic-policy.shadowed-rule',
      path: 'spec.rules[1]',
      message: 'rule "bad" is unreachable: rule "all" before it matches every packet',
      hint: 'put it before "all", or delete one of the two',
    },
  ])
})

test('a rule with the same match as another is reported as a duplicate', () => {
  const [found] = lint(
    policy(
      '{name: a, action: Allow, match: {sources: [fd00::/8]}}\n{name: b, action: Allow, match: {sources: [fd00::/8]}}',
    ),
  )
  expect(found?.message).toBe('rule "b" is unreachable: rule "a" before it matches the same packets')
  expect(found?.hint).toBe('delete it: nothing changes')
})

test('a rule that several earlier rules cover together is shadowed, and they are named', () => {
  const tcp = (name: string, ports: string): string =>
    `{name: ${name}, action: Deny, match: {protocols: [TCP], destinationPorts: [${ports}]}}`
  const rules = [tcp('low', '{from: 1, to: 1023}'), tcp('web', '{from: 8080}'), tcp('high', '{from: 1024, to: 65535}')]
  const last = '{name: t, action: Allow, match: {protocols: [tcp], destinationPorts: [{from: 22, to: 4000}]}}'
  expect(lint(policy([...rules, last].join('\n')))).toEqual([
    {
      code: 'traffic-policy.shadowed-rule',
      path: 'spec.rules[3]',
      message: 'rule "t" is unreachable: rules "low" and "high" before it match every packet that it matches',
      hint: 'put it before them, or delete it',
    },
  ])
})

test('a rule is not reported as shadowed if earlier rules leave even one of its ports uncovered', () => {
  const rules =
    '{name: a, action: Deny, match: {protocols: [TCP], destinationPorts: [{from: 1, to: 79}, {from: 81, to: 65535}]}}\n{name: b, action: Allow, match: {protocols: [TCP], destinationPorts: [{from: 1, to: 65535}]}}'
  expect(codes(policy(rules))).toEqual([])
})

test('lint reports a CIDR covered by another CIDR of the rule, and list items of an IP family that cannot match', () => {
  const rules =
    '{name: a, action: Allow, match: {sources: [fd00::/8, fd00:1::/32, 10.0.0.0/8], destinations: [fd00::/64], protocols: [TCP, ICMP]}}'
  expect(
    lint(policy(rules))
      .filter(({ code }) => code !== 'traffic-policy.ipv4-behind-vip')
      .map(({ code, path }) => [code, path]),
  ).toEqual([
    ['traffic-policy.redundant-item', 'spec.rules[0].match.sources[1]'],
    ['traffic-policy.idle-item', 'spec.rules[0].match.sources[2]'],
    ['traffic-policy.idle-item', 'spec.rules[0].match.protocols[1]'],
  ])
})

test('lint reports that IPv4 ingress matches miss clients behind NAT64, and suggests the IPv6 equivalent', () => {
  const [sources] = lint(
    policy('{name: a, action: Allow, match: {sources: [198.51.100.0/24, 203.0.113.7/32, 10.0.0.0/8]}}'),
  )
  expect(sources).toEqual({
    code: 'traffic-policy.ipv4-behind-vip',
    path: 'spec.rules[0].match.sources',
    message:
      'rule "a": its IPv4 sources 198.51.100.0/24, 203.0.113.7/32, 10.0.0.0/8 cannot match the clients of an IPv4 VIP: they arrive as 64:ff9b::<client IPv4>',
    hint: 'the equivalent is sources: [64:ff9b::c633:6400/120, 64:ff9b::cb00:7107/128, 64:ff9b::a00:0/104] in a rule for IPv6',
  })
  const [family] = lint(policy('{name: a, action: Deny, match: {ipFamily: IPv4, paths: [VIP]}}'))
  expect(family?.message).toContain('so that the rule never matches')
  expect(family?.hint).toContain('[64:ff9b::/96]')
})

test.each([
  ['', 'info'],
  [', paths: [VIP]', 'warning'],
])('the NAT64 finding is a warning only if the rule names the path VIP: "%s"', (paths, severity) => {
  const { value } = parseCluster(policy(`{name: a, action: Allow, match: {sources: [10.0.0.0/8]${paths}}}`))
  expect(lintTrafficPolicies(value)).toMatchObject([{ code: 'traffic-policy.ipv4-behind-vip', severity }])
})

test('lint gives no NAT64 warning on egress, for the Private path class, or if a rule covers the NAT64 range', () => {
  const ipv4 = '{name: a, action: Allow, match: {sources: [10.0.0.0/8]}}'
  expect(codes(policy(ipv4) + attachment + binding('egressPolicyRef: {name: web}'))).toEqual([])
  expect(codes(policy('{name: a, action: Allow, match: {sources: [10.0.0.0/8], paths: [Private]}}'))).toEqual([])
  expect(codes(policy(`${ipv4}\n{name: b, action: Allow, match: {sources: [64:ff9b::a00:0/104]}}`))).toEqual([])
})

test('a stateless policy is reported when the other direction denies its replies', () => {
  const out = policy(
    '{name: https, action: Allow, match: {destinations: [2001:db8::/64], protocols: [TCP], destinationPorts: [{from: 443}]}}',
    { name: 'egress', stateful: false },
  )
  const back = (ports: string): string =>
    `---\n${policy(`{name: replies, action: Allow, match: {protocols: [TCP], sourcePorts: [${ports}]}}`, { name: 'ingress', stateful: false })}`
  const bound = attachment + binding('ingressPolicyRef: {name: ingress}, egressPolicyRef: {name: egress}')
  expect(codes(out + back('{from: 443}') + bound)).toEqual(['missing-reply-rule'])
  const egress = lint(out + back('{from: 80}') + bound).find(
    ({ path, message }) => path === 'spec.rules[0]' && message.includes('https'),
  )
  expect(egress?.message).toBe(
    'rule "https" allows [2001:db8::1]:32768 to [2001:db8::]:443 tcp, and the ingress policy tenant/ingress denies the reply [2001:db8::]:443 to [2001:db8::1]:32768 tcp',
  )
  expect(egress?.hint).toContain('tcp from source port 443')
  // The other direction has the built-in policy. A stateful policy allows the replies itself.
  expect(codes(out + attachment + binding('egressPolicyRef: {name: egress}'))).toEqual(['missing-reply-rule'])
  expect(
    codes(out.replace('stateful: false', 'stateful: true') + attachment + binding('egressPolicyRef: {name: egress}')),
  ).toEqual([])
})

test('dangling references and duplicate bindings of an attachment are reported', () => {
  expect(codes(binding('ingressPolicyRef: {name: nothing}').slice(4))).toEqual([
    'dangling-reference',
    'dangling-reference',
  ])
  const web = policy('{name: a, action: Deny}')
  expect(
    lint(
      web + attachment + binding('ingressPolicyRef: {name: web}') + binding('egressPolicyRef: {name: web}', 'a-second'),
    ),
  ).toMatchObject([
    { code: 'traffic-policy.bound-twice', message: expect.stringContaining('TrafficPolicyBinding a-second already') },
  ])
})

test('more than 256 compiled entries are an error that names the rule', () => {
  const list = (text: (index: number) => string): string =>
    Array.from({ length: 16 }, (_, index) => text(index)).join(', ')
  const match = `{sources: [${list((index) => `fd00:${index + 1}::/32`)}], destinations: [${list((index) => `fd01:${index + 1}::/32`)}]}`
  expect(codes(policy(`{name: full, action: Allow, match: ${match}}`))).toEqual([])
  const [found] = lint(
    policy(`{name: full, action: Allow, match: ${match}}\n{name: more, action: Deny, match: {sources: [fe00::/16]}}`),
  )
  expect(found).toEqual({
    code: 'traffic-policy.uncompilable',
    path: 'spec.rules[1]',
    message: 'rule "more" brings the policy to 257 compiled entries, but only 256 fit',
    hint: 'shorten its lists: each combination of their items takes an entry',
  })
})

test('a policy with millions of combinations is refused by their number', () => {
  const list = (text: (index: number) => string): string =>
    Array.from({ length: 16 }, (_, at) => text(at + 1)).join(', ')
  const [networks, ports] = [list((at) => `10.${at}.0.0/16`), list((at) => `{from: ${at}}`)]
  const match = `{sources: [${networks}], destinations: [${networks}], protocols: [TCP], sourcePorts: [${ports}], destinationPorts: [${ports}]}`
  const rules = Array.from({ length: 64 }, (_, at) => `{name: wide${at}, action: Allow, match: ${match}}`)
  expect(lint(policy(rules.join('\n')))).toMatchObject([
    { path: 'spec.rules[0]', message: expect.stringContaining('65536 compiled entries') },
  ])
})

const annotatedPod = (name: string, spec = '', status = ''): string => `---
apiVersion: v1
kind: Pod
metadata: {namespace: tenant, name: p, annotations: {portolan.dev/attachment: "${name}"}}
spec: {containers: [{name: main}], ${spec}}
${status}
`

test.each([
  ['a bound attachment', annotatedPod('web-0') + attachment + binding(''), []],
  ['a misspelled attachment', annotatedPod('wbe-0') + attachment + binding(''), ['unbound-pod']],
  ['an empty name', annotatedPod('') + attachment + binding(''), ['unbound-pod']],
  ['an attachment without a binding', annotatedPod('web-0') + attachment, ['unbound-pod']],
  ['a binding without its attachment', annotatedPod('web-0') + binding(''), ['dangling-reference']],
  ['hostNetwork', annotatedPod('web-0', 'hostNetwork: true') + attachment + binding(''), ['ignored-annotation']],
  ['a finished pod', annotatedPod('wbe-0', '', 'status: {phase: Succeeded}'), []],
])('lint gives the expected findings for a pod’s attachment annotation: %s', (_, text, expected) => {
  expect(codes(text)).toEqual(expected)
})

test('a misspelled annotation on several replicas is reported once', () => {
  const deployment = `apiVersion: apps/v1
kind: Deployment
metadata: {namespace: tenant, name: web}
spec:
  replicas: 3
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}, annotations: {portolan.dev/attachment: wbe}}
    spec: {containers: [{name: main}]}
`
  expect(lint(deployment)).toMatchObject([{ message: expect.stringMatching(/tenant\/wbe, .* the pod and 2 others/) }])
})

test('an annotated pod is not reported as unbound if bindings cannot be listed', () => {
  const gap = { reason: 'unreadable', kind: 'TrafficPolicyBinding', message: 'forbidden', hint: '' } as const
  const cluster = { ...parseCluster(annotatedPod('web-0')).value, gaps: new Map([['forbidden', gap]]) }
  expect(lintTrafficPolicies(cluster)).toEqual([])
})
