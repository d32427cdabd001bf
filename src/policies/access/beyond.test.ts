import { expect, test } from 'vitest'
import { accessIn } from './access'
import { parseAccessSet, printAccessSet } from './access-text'
import { beyond } from './beyond'

const access = (text: string) => accessIn(parseAccessSet(text))
const toDb = (client: string, ports = '5432'): string => `${client} -> shop/app=db on ${ports}`

test.each([
  ['a lost label', toDb('shop/app=web,tier=front'), toDb('shop/app=web')],
  ['a lost namespace', toDb('shop/app=web'), toDb('*/app=web')],
  ['a lost label of the namespace', toDb('{env=prod,team=a}/*'), toDb('{team=a}/*')],
  ['a lost exclusion', toDb('shop/!canary,app=web'), toDb('shop/app=web')],
  ['fewer excluded values', toDb('shop/track!=a+b'), toDb('shop/track!=a')],
  ['a further value', toDb('shop/app=web'), toDb('shop/app=api+web')],
  ['any value', toDb('shop/app=web'), toDb('shop/app=*')],
  ['no peer', toDb('*/*'), toDb('everyone')],
  ['a range of ports', toDb('shop/*'), toDb('shop/*', '5432-65535')],
  ['a further protocol', toDb('shop/*'), toDb('shop/*', '5432,5432/UDP')],
  ['every number for a name', toDb('shop/*', 'sql'), toDb('shop/*', '1-65535')],
  ['no port', toDb('shop/*', '1-65535'), toDb('shop/*', '*')],
  ['a shorter prefix', toDb('10.0.0.5/32'), toDb('10.0.0.0/24')],
  ['a lost exception', toDb('10.0.0.0/8,!10.1.0.0/16'), toDb('10.0.0.0/8')],
  ['the private ranges', toDb('internet'), toDb('0.0.0.0/0 or ::/0')],
  ['a wildcard', 'shop/* -> name:a.example.org on 443', 'shop/* -> name:*.example.org on 443'],
  ['a further entity', toDb('entity:host'), toDb('entity:host or entity:world')],
])('%s is beyond the narrower access, and both can be read back', (_, narrow, wide) => {
  expect(beyond(access(narrow), access(wide))).toEqual([])
  expect(beyond(access(wide), access(narrow))).not.toEqual([])
  expect([narrow, wide].map(parseAccessSet).map(printAccessSet)).toEqual([narrow, wide])
})

test('several values can share the ports or the addresses of one', () => {
  expect(
    beyond(access(toDb('shop/*', '80-90')), [toDb('shop/*', '80-84'), toDb('*/*', '85-99')].flatMap(access)),
  ).toEqual([])
  expect(beyond(access(toDb('10.0.0.0/31')), access(toDb('10.0.0.0/32 or 10.0.0.1/32')))).toEqual([])
})

test('a rule at one end does not contain the same rule at the other', () => {
  const [call] = access(toDb('shop/app=web'))
  expect(beyond([{ ...call, direction: 'ingress' }], [{ ...call, direction: 'egress' }])).toHaveLength(1)
})

test.each([toDb('shop'), toDb('shop/app'), toDb('shop/*', '70000'), toDb('shop/*', '9-1'), 'shop/* on 80'])(
  '%s is not access',
  (text) => {
    expect(parseAccessSet(text)).toBeUndefined()
  },
)
