import { expect, test } from 'vitest'
import { recordOf } from '#base/json'
import { buildCluster } from '../build-cluster'
import { parseManifestText } from '../parse-text'
import { hasDeferredRules } from './defer-rules'

const head = `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: api
  namespace: shop
spec:
  podSelector: {}
`
const ingress = '  ingress:\n    # a comment\n    - ports: [{port: 80}]\n'
const egress = '  egress:\n  - to:\n    - podSelector: {}\n\n# the end\n'

const parseDeferred = (text: string) => parseManifestText(text, 'api.yaml', () => true)

test.for([
  ['both directions', head + ingress + egress],
  ['CRLF', (head + ingress + egress).replaceAll('\n', '\r\n')],
  ['a key without rules', `${head}  ingress:\n${egress}`],
  ['a second document', `${head}${ingress}---\n${head}${egress}`],
])('deferred rules are those of the whole document, with %s', ([, text]) => {
  const parsed = parseDeferred(text)
  expect(parsed.value.every(({ value }) => hasDeferredRules(value))).toBe(true)
  expect(parsed).toEqual(parseManifestText(text, 'api.yaml'))
})

test.for([
  ['a field after its rules', `${head}${ingress}  policyTypes: [Ingress]\n`],
  ['metadata after its rules', `${head}${ingress}metadata: {name: api, namespace: pay}\n`],
  ['a repeated direction', head + ingress + ingress],
  ['an anchor', `${head.replace('{}', '&all {}')}  ingress:\n    - from: [{podSelector: *all}]\n`],
  ['a placeholder', head + ingress.replace('80', `"$${'{PORT}'}"`)],
  ['no namespace', head.replace('  namespace: shop\n', '') + ingress],
  ['a broken head', head.replace('name: api', 'name: [') + ingress],
  ['the key in a text', `${head}note: |\n${ingress}`],
  ['another kind', head.replace('NetworkPolicy', 'Gateway') + ingress],
])('a document with %s is parsed at once', ([, text]) => {
  const parsed = parseDeferred(text)
  expect(parsed.value.some(({ value }) => hasDeferredRules(value))).toBe(false)
  expect(parsed).toEqual(parseManifestText(text, 'api.yaml'))
})

const brokenRules = `${head}  ingress:\n    - ports: [{port: 80]\n`

test.for([head + ingress + egress, brokenRules])('a namespace that may not wait gets the usual result', (text) => {
  expect(parseManifestText(text, 'api.yaml', (name) => name !== 'shop')).toEqual(parseManifestText(text, 'api.yaml'))
})

test.for([
  [brokenRules, 'broken YAML in line 9'],
  [`${head}  ingress:\n    - ports: []\n      ports: [{port: 80}]\n`, 'a second ports in line 10'],
])('deferred rules that are broken make the policy invalid', ([text, problem]) => {
  const { value: objects } = parseDeferred(text)
  expect(recordOf(objects[0]?.value.spec).ingress).toBe(problem)
  expect([...buildCluster(objects).value.gaps.values()]).toMatchObject([{ reason: 'invalid', namespace: 'shop' }])
})
