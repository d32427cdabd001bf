/** Compares today's reviews with those that 0.8.0 made of the same input. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { describe, expect, test } from 'vitest'
import { open } from '../support/review-cases'

const recorded = JSON.parse(gunzipSync(readFileSync('test/recordings/0.8.0/reviews.json.gz')).toString())

/** Everything but the sentences, and the lines of files. */
const fieldsOf = ({ title, evidence, rules, command, ...fields }) => fields

/** In this case, shop/web ran for two months before it first called the database. 0.8.0 took that call as usual. */
const unexplainedNow = { 'code/failover': 'febf6d34' }

/** The records of these cases have days without any flow, which 0.8.0 did not take as a gap. */
const gapsNow = { 'code/old-denial': '7ec199ea', 'code/remove-open': '7ec199ea' }

/** In these cases, a handwritten rule admits more than the denied connection. 0.8.0 offered to delete all of that rule. */
const wideRulesNow = ['code/deny-crowd', 'code/deny-partly', 'code/old-denial', 'code/remark', 'code/remove-open']

/** An item that is not usual comes first. */
function expectedItems(name: string, items) {
  const late = items.filter(({ id }) => id === unexplainedNow[name])
  const others = items.filter((item) => !late.includes(item))
  return [...late.map((item) => ({ ...item, isUsual: false })), ...others]
    .map((item) => (wideRulesNow.includes(name) && item.kind === 'open' ? { ...item, decisions: ['allow'] } : item))
    .map(fieldsOf)
}

describe.each(Object.keys(recorded))('%s', (name) => {
  const { first, closed } = recorded[name]
  const gap = gapsNow[name]

  test('has the released status, ids and fields', async () => {
    const result = await open(name).review()
    const { status, namespace, directions, enforced, period, needs } = first
    expect(result).toMatchObject({ status, namespace, directions, enforced, period, needs })
    // Wide rules are new, and do not affect the status.
    expect(result.items.filter(({ code, id }) => code !== 'rule-wide' && id !== gap)).toMatchObject(
      expectedItems(name, first.items),
    )
  })

  if (closed === undefined) return

  test('takes the released ids', async () => {
    expect((await open(name).review(...closed.decisions, ...(gap ? ['--allow', gap] : []))).status).toBe(closed.status)
  })

  test('reads the released files and decisions', async () => {
    const { root, review } = open(name)
    for (const [file, text] of Object.entries(closed.files)) {
      mkdirSync(dirname(join(root, file)), { recursive: true })
      writeFileSync(join(root, file), text)
    }
    if (gap) await review('--allow', gap)
    expect(await review()).toMatchObject({ status: closed.status, written: [] })
  })
})
