/** Checks that docs/traffic-policy.md lists every condition and reason that the controller writes. */
import { readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, test } from 'vitest'
import { conditionReasons, controllerConditionTypes } from '#enforce/plans/condition'
import { kindsWithConditions } from '#objects/model/traffic-policy/condition-schema'
import { trafficKinds } from '#objects/model/traffic-policy/traffic-policy'
import { modeNames } from '#objects/model/traffic-policy/traffic-policy-binding-schema'

const root = join(dirname(fileURLToPath(import.meta.url)), '../..')
const page = readFileSync(join(root, 'docs/traffic-policy.md'), 'utf8')
const table = /\| Object \| Condition \|[\s\S]*?\n\n/.exec(page)?.[0] ?? ''
const documented = new Set([...table.matchAll(/`(\w+)`/g)].map(([, word]) => String(word)))

test('the TrafficPolicy reference lists every condition type', () => {
  expect(controllerConditionTypes.filter((type) => !documented.has(type))).toEqual([])
})

test('the CRDs’ printer columns use only conditions that the controller writes, and Enforcing is always shown', () => {
  const columns = trafficKinds
    .filter(({ kind }) => kindsWithConditions.some((one) => one === kind))
    .flatMap((one) => one.columns)
  const types = columns.flatMap(({ path }) => [...path.matchAll(/@\.type=="(\w+)"/g)].map(([, type]) => String(type)))
  expect(types.length).toBeGreaterThan(4)
  expect(types.filter((type) => !controllerConditionTypes.includes(type))).toEqual([])
  expect(columns.find(({ name }) => name === 'Enforcing')).not.toHaveProperty('isWide')
})

test('the TrafficPolicy reference lists every condition reason', () => {
  expect(conditionReasons.filter((reason) => !page.includes(`\`${reason}\``))).toEqual([])
})

test('every condition reason in the TrafficPolicy reference exists in the code', () => {
  const columns = [...table.matchAll(/^\|(.*?)\|(.*?)\|(.*)$/gm)].map(([, , , rest]) => String(rest)).join(' ')
  const listed = [...columns.matchAll(/`(\w+)`/g)].map(([, word]) => String(word))
  const known = new Set<string>([...conditionReasons, ...modeNames, ...controllerConditionTypes])
  expect(listed.filter((word) => !known.has(word))).toEqual([])
})
