import { describe, expect, test } from 'vitest'
import { printAccess } from '#policies/access/access-text'
import { parseAccessFile } from '#policies/store/access-file'
import { linesInNamespace } from '#policies/store/permits'
import { compile } from './compile'

/** Returns the rules of one direction that these lines of `portolan-access.txt` give. */
function rulesOf(wanted, rows, platform = {}) {
  const { lines } = parseAccessFile(['format 2', 'namespace shop', ...rows].join('\n'), 'portolan-access.txt')
  const { rules } = compile(linesInNamespace(lines, 'shop'), platform)
  return [...rules.values()]
    .filter(({ direction }) => direction === wanted)
    .map(printAccess)
    .sort()
}

const egressOf = (rows, platform) => rulesOf('egress', rows, platform)

const toHot = (ports) => `shop/app=web -> shop/app=hot,role=search on ${ports}`
const toCold = (ports) => `shop/app=web -> shop/app=cold,role=search on ${ports}`
const toGroup = (ports) => `shop/app=web -> shop/role=search on ${ports}`
const toBlock = (block, ports = '443') => `shop/app=web -> ${block} on ${ports}`
const inGroup = 'server_group="shop/role=search"'

/** Each line gets an id of its own. */
const withIds = (lines) =>
  lines.map(([verb, access, fields], at) => `${verb} 0000000${at} ${access} | ${fields} client=Deployment/web`)

describe('the rule of precedence', () => {
  test.each([
    {
      name: 'a wait is open',
      lines: [['wait', toHot('9200'), 'by=id']],
      rules: [toHot('9200')],
    },
    {
      name: 'a range loses a denied port',
      lines: [
        ['allow', toHot('100-200'), 'by=id'],
        ['deny', toHot('150'), 'by=id'],
      ],
      rules: [toHot('100-149'), toHot('151-200')],
    },
    {
      name: 'a range loses a denied range',
      lines: [
        ['allow', toHot('100-200'), 'by=id'],
        ['deny', toHot('150-300'), 'by=pattern'],
      ],
      rules: [toHot('100-149')],
    },
    {
      name: 'a denied range spares a port that was allowed by its id',
      lines: [
        ['allow', toHot('150'), 'by=id'],
        ['deny', toHot('100-200'), 'by=pattern'],
      ],
      rules: [toHot('150')],
    },
    {
      name: 'a denied range spares a pattern strictly inside it',
      lines: [
        ['allow', toHot('140-160'), 'by=pattern'],
        ['deny', toHot('100-200'), 'by=pattern'],
      ],
      rules: [toHot('140-160')],
    },
    {
      name: 'a denied range closes a port that was allowed in bulk',
      lines: [
        ['allow', toHot('150'), 'by=bulk'],
        ['deny', toHot('100-200'), 'by=pattern'],
      ],
      rules: [],
    },
    {
      name: 'a denied range closes a wait',
      lines: [
        ['wait', toHot('150'), 'by=id'],
        ['deny', toHot('100-200'), 'by=pattern'],
      ],
      rules: [],
    },
    {
      name: 'a denied range closes an equal one, as after a merge',
      lines: [
        ['allow', toHot('100-200'), 'by=id'],
        ['deny', toHot('100-200'), 'by=pattern'],
      ],
      rules: [],
    },
    {
      name: 'a pattern loses no port',
      lines: [
        ['allow', toHot('100-200'), 'by=pattern'],
        ['deny', toHot('150'), 'by=id'],
      ],
      rules: [toHot('100-200')],
    },
    {
      name: 'a pattern loses a denied block',
      lines: [
        ['allow', toBlock('10.30.0.0/16'), 'by=pattern'],
        ['deny', toBlock('10.30.0.0/28'), 'by=pattern'],
      ],
      rules: [toBlock('10.30.0.0/16,!10.30.0.0/28')],
    },
    {
      name: 'a block keeps an address that is denied on another port',
      lines: [
        ['allow', toBlock('10.30.0.0/24'), 'by=id'],
        ['deny', toBlock('10.30.0.7/32', '80'), 'by=id'],
      ],
      rules: [toBlock('10.30.0.0/24')],
    },
    {
      name: 'a group widens the line of a member',
      lines: [['allow', toCold('100-200'), `by=id server=Deployment/cold ${inGroup}`]],
      rules: [toGroup('100-200')],
    },
    {
      name: "a group's rule loses a member's denied range, and the other member keeps it",
      lines: [
        ['allow', toCold('100-200'), `by=id server=Deployment/cold ${inGroup}`],
        ['deny', toHot('100-200'), `by=pattern ${inGroup}`],
      ],
      rules: [toCold('100-200')],
    },
  ])('$name, in either order', ({ lines, rules }) => {
    expect(egressOf(withIds(lines))).toEqual(rules)
    expect(egressOf(withIds(lines).toReversed())).toEqual(rules)
  })
})

test("a group's rule for any client loses the port on which a member is denied public clients", () => {
  const rows = [
    `allow 00000001 everyone -> shop/app=cold,role=search on 9200 | by=id server=Deployment/cold ${inGroup}`,
    `deny 00000002 internet -> shop/app=hot,role=search on 9200 | by=pattern ${inGroup}`,
  ]
  expect(rulesOf('ingress', rows)).toEqual(['everyone -> shop/app=cold,role=search on 9200'])
})

test('a denial of public clients leaves the probes of ambient mode open', () => {
  const probes = '169.254.7.127/32 -> shop/app=hot on 9200'
  const rows = [
    `allow 00000001 ${probes} | by=bulk server=Deployment/hot`,
    'deny 00000002 0.0.0.0/0,!10.0.0.0/8 or entity:world -> shop/app=hot on 9200 | by=pattern',
  ]
  expect(rulesOf('ingress', rows)).toEqual([probes])
})

describe('a port inside an allowed range', () => {
  const around = (range) =>
    withIds([
      ['allow', toHot('3000'), 'by=id'],
      ['allow', toHot(range), 'by=pattern'],
    ])

  test('needs no rule of its own', () => {
    expect(egressOf(around('2900-3100'))).toEqual([toHot('2900-3100')])
  })

  test('keeps its rule on EKS, unless the range begins at it', () => {
    expect(egressOf(around('2900-3100'), { seesClusterIps: true })).toEqual([toHot('2900-3100'), toHot('3000')])
    expect(egressOf(around('3000-3100'), { seesClusterIps: true })).toEqual([toHot('3000-3100')])
  })
})
