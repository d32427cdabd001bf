/** Azure's Network Policy Manager skips a whole policy that has an IPv6 block. */
import { expect, test } from 'vitest'
import { copyOfCase } from '../support/review-copy'

const inputs = './policies -n shop --flows ./flows.jsonl --from ./cluster.yaml'
const objects = '--from ./cluster.yaml --from ./policies'
const apiPolicy = 'policies/shop.api-deployment.networkpolicy.yaml'

test.each(['shop/api -> internet:443', 'internet -> shop/api:8080'])(
  'the rule for %s has no IPv6 block',
  async (pattern) => {
    const { review, read, run } = copyOfCase('azure-npm')
    expect((await review(`${inputs} --allow usual`, '--allow', pattern)).status).toBe('ready')
    expect(read(apiPolicy)).toContain('0.0.0.0/0')
    expect(read(apiPolicy)).not.toContain('::')
    expect((await run(`policy eval shop/deploy/api shop/svc/db ${objects}`)).code).toBe(0)
  },
)

test('a policy with an IPv6 block allows nothing, and check and the review name the block', async () => {
  const { review, read, write, run } = copyOfCase('azure-npm')
  await review(`${inputs} --allow usual`)
  write(apiPolicy, read(apiPolicy).replace(/^ {2}egress:\n/m, "$&    - to: [{ipBlock: {cidr: '2001:db8::/48'}}]\n"))
  expect((await run(`policy eval shop/deploy/api shop/svc/db ${objects}`)).code).toBe(1)
  const naming = { code: 1, out: expect.stringContaining('2001:db8::/48') }
  expect(await run(`check ${objects}`)).toMatchObject(naming)
  expect(await run(`policy review ${inputs}`)).toMatchObject(naming)
})
