import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { copyCase, onCalico } from '../../../../test/support/deploy-case'

test.each(['wide', 'baseline'])('the review of one namespace is not READY while %s closes another', async (files) => {
  const { policy } = copyCase()
  const { code, text } = await policy(`review ./${files} ${onCalico}`)
  expect([code, text]).toEqual([3, expect.stringMatching(/would deny connections of .*mill.*with -A/)])
  expect(text).not.toContain('policy apply')

  const whole = await policy(`review ./${files} -A --flows ./flows.jsonl --from ./calico.yaml`)
  expect([whole.code, whole.text]).toEqual([1, expect.stringContaining('mill/saw')])
})

test('an applied cluster-wide policy, and one that selects only the reviewed namespace, leave the review READY', async () => {
  const { path, policy } = copyCase()
  const file = 'wide/closed-by-default.yaml'
  cpSync(path(file), path('applied.yaml'))
  expect((await policy(`review ./wide ${onCalico} --from ./applied.yaml`)).text).not.toContain('other namespaces')

  const text = readFileSync(path(file), 'utf8')
  writeFileSync(
    path(file),
    text.replace(/namespaceSelector: .*/, "namespaceSelector: projectcalico.org/name == 'shop'"),
  )
  expect((await policy(`review ./wide ${onCalico}`)).code).toBe(0)
})
