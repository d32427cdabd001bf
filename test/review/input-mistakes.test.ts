/** The review names a mistake in the user's own files. */
import { expect, test } from 'vitest'
import { copyOfCase } from '../support/review-copy'

const shop = './policies -n shop --flows ./flows.jsonl --from ./cluster.yaml'

test.each([
  ['App', [{ message: expect.stringContaining('the label App'), hint: expect.stringContaining('did you mean app?') }]],
  ['app', []],
])('ownerLabel: %s gets a warning only if nothing has that label', async (label, expected) => {
  const { write, review } = copyOfCase('review', 'samples')
  write('policies/.portolan.yaml', `ownerLabel: ${label}\n`)
  const { findings } = await review(shop)
  expect(findings.filter(({ code }) => code === 'review.owner-label-unused')).toMatchObject(expected)
})

const head = 'apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: db, namespace: shop}\nspec:\n'
const selector = (app: string) => `  podSelector: {matchLabels: {app: ${app}}}\n`
const conflict = (ours: string, theirs: string) => `<<<<<<< HEAD\n${ours}=======\n${theirs}>>>>>>> other\n`
const inPolicy = head + conflict(selector('db'), selector('api'))

test.each([
  ['in a policy', 5, { 'db.yaml': inPolicy }],
  ['with CRLF', 5, { 'db.yaml': inPolicy.replaceAll('\n', '\r\n') }],
  ['of two new files', 1, { 'db.yaml': conflict(head + selector('db'), head + selector('api')) }],
  ['in a second document', 11, { 'db.yaml': `${head.replace('db', 'web')}${selector('web')}---\n${inPolicy}` }],
  ['in a kustomization', 5, { 'db.yaml': inPolicy, 'kustomization.yaml': 'resources: [db.yaml]\n' }],
])('a merge conflict %s is called one', async (_, line, files) => {
  const { write, run } = copyOfCase('review', 'samples')
  for (const [name, text] of Object.entries(files)) write(`policies/${name}`, text)
  const { code, err } = await run(`policy review ${shop}`)
  expect(err).toMatch(new RegExp(`db\\.yaml:(?: line )?${line}\\b.*unresolved merge conflict`, 's'))
  expect(err).not.toContain('kubectl')
  expect(code).toBe(2)
})
