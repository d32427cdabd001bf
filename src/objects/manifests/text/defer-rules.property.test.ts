/** Deferring the rules is no guess: whatever the lines of a policy are, the objects equal those of the whole document. */
import { expect, test } from 'vitest'
import { fuzzFactor, type Random, randomOf, seedOfRun } from '../../../../test/random/random'
import { parseManifestText } from '../parse-text'
import { hasDeferredRules } from './defer-rules'

const policy = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: api
  namespace: shop
spec:
  podSelector: {}
  ingress:
    - from:
        - podSelector:
            matchLabels: {app: web}
      ports: [{port: 80}]
  egress:
  - to: []`.split('\n')

const strayLines = [
  '',
  '# a comment',
  '---',
  '...',
  'note: |',
  'note: "',
  '  note: >',
  '    note: |+',
  "    note: '",
  "   '",
  '  ingress:',
  '  egress:',
  '  namespace: pay',
  '  policyTypes: [Ingress]',
  'metadata: {name: api, namespace: pay}',
  'status:',
  '  - {}',
  '    - [',
  '     ]',
  '\t- {}',
]

function randomText(random: Random): string {
  const lines = policy.flatMap((line) => [
    ...(random.chance(0.03) ? [] : [random.chance(0.03) ? ` ${line}` : line]),
    ...(random.chance(0.1) ? [random.pick(strayLines)] : []),
  ])
  return `${lines.join(random.pick(['\n', '\r\n']))}\n`
}

test('a text has the same objects with deferred rules, and the same errors in a namespace that may not wait', () => {
  let deferredCount = 0
  for (let seed = seedOfRun(); seed < seedOfRun() + 2000 * fuzzFactor; seed++) {
    const text = randomText(randomOf(seed))
    const title = `seed ${seed}:\n${text}`
    const whole = parseManifestText(text, 'api.yaml')
    const deferred = parseManifestText(text, 'api.yaml', () => true)
    if (deferred.value.some(({ value }) => hasDeferredRules(value))) deferredCount++
    const split = parseManifestText(text, 'api.yaml', () => false)
    expect(split, title).toEqual(whole)
    if (whole.refusal === undefined && whole.findings.length === 0) expect(deferred, title).toEqual(whole)
  }
  expect(deferredCount).toBeGreaterThan(100)
})
