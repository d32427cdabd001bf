import { expect, test } from 'vitest'
import { closed, decisions, guarded, policyText, shop } from '../../../../test/support/stated-cases'

test('a typed guarantee for a workload that does not exist is unknown, with the closest name', async () => {
  const { review, read, write } = await guarded()
  write(decisions, `${read(decisions)}deny 'shop/wbe → payments/db' # typed\n`)
  expect(await review()).toMatchObject({
    code: 3,
    items: [{ code: 'pattern-unmatched', facts: [{ similar: ['shop/web'] }] }, { code: 'decisions-uncopied' }],
  })
})

test('a pattern whose workload is gone is listed, and its choice removes it', async () => {
  const cluster = await closed()
  await cluster.review('--allow', 'shop/stock -> payments/gateway:8080')
  cluster.record({ workloads: shop.workloads.filter((id) => id !== 'shop/stock'), calls: shop.calls.toSpliced(1, 1) })
  const item = (await cluster.review()).items.find(({ code }) => code === 'pattern-unmatched')
  expect(item).toMatchObject({ kind: 'fragile', title: 'shop/stock -> payments/gateway:8080' })
  await cluster.review(...item.choices[0].args)
  expect(policyText(cluster) + cluster.read(decisions)).not.toContain('shop/stock -> payments')
})
