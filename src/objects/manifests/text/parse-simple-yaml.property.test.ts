import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { fuzzFactor, randomOf, seedOfRun } from '../../../../test/random/random'
import { parseSimpleYaml } from './parse-simple-yaml'
import { loadYaml, resolveScalar } from './parse-yaml'
import { splitYaml } from './split-yaml'

/** Returns false if the text is left to js-yaml. */
function agreesWithJsYaml(text: string): boolean {
  const value = parseSimpleYaml(text, resolveScalar)
  if (value === undefined) return false
  const loadOrExplain = (): unknown => {
    try {
      return loadYaml(text)
    } catch (error) {
      return String(error)
    }
  }
  expect(value, text).toStrictEqual(loadOrExplain())
  return true
}

const policy = `---
# A comment → with an arrow
apiVersion: networking.k8s.io/v1
metadata:
  labels: {app.kubernetes.io/managed-by: portolan, denies: 'true', none: {}}
  annotations:
spec:
  policyTypes: [Ingress, "Egress", [010, yes], []]
  ingress:
    # The client
    - from:
      - ipBlock: { cidr: 10.0.0.0/8 }
        other: null

      ports: [{port: 8080, protocol: TCP}] # rule 596d
    -   --url=http://web:80
    - 1e3
`

const pieces = [
  ...' \n\t\r:-#,\'"[]{}&*!|>%@`?~.\\=+_0a\u0085\u00a0\u2028\ufeff',
  ...['  ', '\n  ', '\n- ', '- ', ': ', ' #', ', ', "''", '---', '\n---\n', '\n...\n', '<<: ', '__proto__: '],
  ...[
    'no',
    'On',
    'NULL',
    'y',
    '0x1f',
    '0o7',
    '-1',
    '.inf',
    '.NaN',
    '1_000',
    '1:30',
    '2027-01-01',
    'spec: ',
    'port: 1, ',
  ],
]

test('reads a policy as Portolan prints it', () => {
  expect(agreesWithJsYaml(policy)).toBe(true)
})

test('agrees with js-yaml on every document of the samples that it reads', () => {
  const texts = readdirSync('samples', { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.yaml'))
    .flatMap((name) => splitYaml(readFileSync(join('samples', name), 'utf8')))
  expect(texts.filter(({ text }) => agreesWithJsYaml(text)).length).toBeGreaterThan(texts.length / 4)
})

test('agrees with js-yaml on every damaged text that it reads', () => {
  const random = randomOf(seedOfRun())
  const damage = (text: string): string => {
    const place = random.below(text.length + 1)
    const inserted = random.chance(0.7) ? (random.pickFrom(pieces) ?? '') : ''
    return text.slice(0, place) + inserted + text.slice(place + random.pick([0, 0, 1, 2, 4, 12, 1000]))
  }
  let read = 0
  for (let round = 0; round < 20_000 * fuzzFactor; round++) {
    let text = policy
    for (let count = random.below(3); count >= 0; count--) text = damage(text)
    if (agreesWithJsYaml(text)) read++
  }
  expect(read).toBeGreaterThan(2000)
})
