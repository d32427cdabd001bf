/** The rules for pods that a scheduler starts hold for its next run, and those of their group hold for its next task too. */
import { readdirSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { type ChangingPod, changingPods, suffixOf, twoWeeks } from '../support/changing-pods'

function labelsOfTask(flow: string, task: string, day = 15) {
  const constant = { scheduler: '17', attempt: '1', manager: 'manager-6c9f7d5b84-x4k2p', trigger: 'timer' }
  return { ...constant, component: 'worker', flow, task, run_id: `2026-11-${day}` }
}

function runsOf(flow: string, task: string, days = twoWeeks, calls?: ChangingPod['calls']): ChangingPod[] {
  return days.map((day) => ({
    name: `${flow}-${task}-${suffixOf(day)}`,
    labels: labelsOfTask(flow, task, day),
    days: [day],
    calls,
  }))
}

const later = { scheduler: '18', attempt: '2', manager: 'manager-7d5b846c9f-p2k4x' }

describe('the rule for one task', () => {
  test('has the labels that spell its name, and no other label that happened to have one value', async () => {
    const { allowEach, admits } = changingPods(runsOf('sales', 'load'))
    expect(await allowEach()).toMatchObject({ status: 'ready', items: [] })
    expect(await admits({ ...labelsOfTask('sales', 'load'), ...later, trigger: 'person' })).toBe(true)
    expect(await admits(labelsOfTask('sales', 'purge'))).toBe(false)
    expect(await admits(labelsOfTask('stock', 'load'))).toBe(false)
  })

  test('whose labels do not spell its name lacks only the counters and ids, and its item shows the selector', async () => {
    const runs = runsOf('sales', 'load').map((run) => ({ ...run, name: run.name.replace('sales-load', 'agent') }))
    const { itemsOfPods, allowEach, admits } = changingPods(runs)
    const selector = 'component=worker,flow=sales,task=load,trigger=timer'
    expect((await itemsOfPods())[0].facts).toContainEqual({ kind: 'selected-by', workload: 'agent', selector })
    await allowEach()
    expect(await admits({ ...labelsOfTask('sales', 'load'), ...later })).toBe(true)
    expect(await admits(labelsOfTask('stock', 'load'))).toBe(false)
  })

  test('whose labels are all ids requires their key', async () => {
    const runs = twoWeeks.map((day) => ({
      name: `play-${suffixOf(day)}`,
      labels: { 'play-id': `4${day}` },
      days: [day],
    }))
    const { allowEach, admits } = changingPods(runs)
    expect((await allowEach()).status).toBe('ready')
    expect([await admits({ 'play-id': '500' }), await admits({ app: 'other' })]).toEqual([true, false])
  })

  test('keeps an id that alone tells it from another task, and is then listed as one that can break', async () => {
    const runs = (['store', 'vault'] as const).flatMap((server, at) =>
      twoWeeks.map((day) => ({
        name: `${at === 0 ? 'north' : 'south'}-${suffixOf(day)}`,
        labels: { app: 'runner', queue: `${at}` },
        days: [day],
        calls: [server],
      })),
    )
    const { allowEach, admits } = changingPods(runs)
    expect((await allowEach()).codes).toEqual(['group-offered', 'rule-fragile', 'rule-fragile'])
    expect(await admits({ app: 'runner', queue: '0' }, 'vault')).toBe(false)
  })

  test('that requires the number of an attempt is listed with that label, and changes only with its id', async () => {
    const { allowEach, admits, review, path, read, write } = changingPods(runsOf('sales', 'load'))
    await allowEach()
    for (const file of readdirSync(path('policies/jobs')).map((name) => `policies/jobs/${name}`))
      write(file, read(file).replaceAll('task: load}', "task: load, attempt: '1'}"))
    const retry = { ...labelsOfTask('sales', 'load'), ...later }
    const { items } = await review('--allow', 'usual')
    expect(items.map(({ facts }) => facts[0])).toMatchObject([
      { labels: [{ key: 'attempt', workload: 'sales-load' }] },
      { kind: 'files-conflict' },
    ])
    expect(await admits(retry)).toBe(false)
    await review('--allow', items[0].id)
    expect(await admits(retry)).toBe(true)
  })
})

describe('the rule for every task of a scheduler', () => {
  const tasks = [
    ...runsOf('sales', 'fetch'),
    ...runsOf('stock', 'fetch'),
    ...runsOf('sales', 'load', twoWeeks, ['store', 'vault']),
  ]
  const sectionsOf = (items) => items.map(({ section, title }) => `${section} ${title}`)

  test('is offered for a single one, and depends on no value of that task', async () => {
    const { allowEach, admits } = changingPods(runsOf('sales', 'load'))
    expect(await allowEach('wide')).toMatchObject({ status: 'ready', items: [] })
    expect(await admits({ ...labelsOfTask('stock', 'count'), ...later, trigger: 'person' })).toBe(true)
    expect(await admits({ component: 'worker' })).toBe(false)
  })

  test('names the tasks that gain a connection, and opens nothing before it is taken', async () => {
    const { allowEach, admits, review } = changingPods(tasks)
    const offer = (await review('--start', 'all')).items.find(({ code }) => code === 'group-offered')
    const examples = ['jobs/sales-fetch → jobs/vault:8080', 'jobs/stock-fetch → jobs/vault:8080']
    expect(offer.choices[0].risks).toEqual([{ kind: 'opens-pairs', count: 2, examples }])
    await allowEach()
    expect(await admits(labelsOfTask('sales', 'fetch'), 'vault')).toBe(false)
    await review('--allow', offer.id)
    expect(await admits(labelsOfTask('audit', 'scan'), 'vault')).toBe(true)
  })

  test('includes a new task that does what the others do, and names it', async () => {
    const items = await changingPods([...tasks, ...runsOf('audit', 'scan', [13])]).itemsOfPods()
    expect(items.map(({ section }) => section)).toEqual(['question', 'question'])
    expect(items[0].facts[0].newcomers).toMatchObject([{ title: 'jobs/audit-scan → jobs/store:8080' }])
  })

  test('is refused if the user blocks one of its tasks', async () => {
    const { itemsOfPods, review, admits } = changingPods([...tasks, ...runsOf('audit', 'scan', [13])])
    const [{ facts }] = await itemsOfPods()
    const denial = ['--start', 'all', '--deny', facts[0].newcomers[0].id]
    expect((await review(...denial, '--allow', 'jobs/run_id=* -> jobs/store:8080')).code).toBe(2)
    expect((await review(...denial)).codes).not.toContain('connection-admitted')
    expect(await admits(labelsOfTask('audit', 'scan'))).toBe(false)
  })

  test('has an id for the recorded tasks, which can be repeated and undone', async () => {
    const { itemsOfPods, review, admits } = changingPods(tasks)
    const [{ id }] = await itemsOfPods()
    for (const _ of ['decided', 'repeated']) expect((await review('--start', 'all', '--allow', id)).code).toBe(1)
    expect(await admits(labelsOfTask('stock', 'fetch'))).toBe(true)
    await review('--remove', id)
    expect(await admits(labelsOfTask('stock', 'fetch'))).toBe(false)
  })

  test.each([
    ['a new task', 'audit', 'scan'],
    ['an old task', 'stock', 'fetch'],
  ])('does not hide %s that suddenly calls the server of only one other', async (_, flow, task) => {
    const items = await changingPods([...tasks, ...runsOf(flow, task, [13], ['vault'])]).itemsOfPods()
    expect(sectionsOf(items)).toContain(`suspicious jobs/${flow}-${task} → jobs/vault:8080`)
    expect(sectionsOf(items)).toContain('question jobs/sales-load → jobs/vault:8080')
  })
})

describe.each(['Workflow', 'Sandbox'])('owners of the kind %s with generated names', (kind) => {
  const ownedPod = (day: number, more: Partial<ChangingPod> = {}): ChangingPod => {
    const name = `report-${suffixOf(day)}`
    const labels = { 'example.org/task': 'report', 'example.org/owner': name }
    return { name: `${name}-main`, owner: `${kind}/${name}`, labels, days: [day], ...more }
  }

  test('are one end if they end soon', async () => {
    const { itemsOfPods, allowEach, admits } = changingPods([ownedPod(3), ownedPod(10)])
    expect(await itemsOfPods()).toMatchObject([{ title: 'jobs/report → jobs/store:8080' }])
    await allowEach()
    expect(await admits(ownedPod(15).labels)).toBe(true)
  })

  test('stay apart if they last', async () => {
    const lasting = { days: twoWeeks, isRunning: true }
    const { allowEach, admits } = changingPods([ownedPod(1, lasting), ownedPod(2, { ...lasting, calls: ['vault'] })])
    await allowEach()
    expect([await admits(ownedPod(1).labels), await admits(ownedPod(1).labels, 'vault')]).toEqual([true, false])
  })

  test('get the offer while the first still runs', async () => {
    const { allowEach, admits } = changingPods([ownedPod(14, { isRunning: true })])
    await allowEach('wide')
    expect(await admits(ownedPod(15).labels)).toBe(true)
  })

  test('keep the denial of the first after it has ended', async () => {
    const { itemsOfPods, recordPods } = changingPods([ownedPod(13, { isRunning: true })])
    const [{ id }] = await itemsOfPods()
    expect(await itemsOfPods('--deny', id)).toEqual([])
    recordPods([ownedPod(13), ownedPod(14)])
    expect(await itemsOfPods()).toEqual([])
  })
})

describe('a pattern with any value of a label', () => {
  test('is a guarantee that a rule for one value violates', async () => {
    const { allowEach, review } = changingPods(runsOf('sales', 'load'))
    await allowEach()
    expect((await review('--never', 'jobs/flow=* -> jobs/store')).codes).toContain('guarantee-violated')
  })

  test('matches the label that a Job gives its pods', async () => {
    const job = { name: 'load-x7bkq', owner: 'Job/load', labels: { app: 'load' }, days: twoWeeks, isRunning: true }
    const { codes } = await changingPods([job]).review(
      '--start',
      'all',
      '--allow',
      'jobs/job-name=* -> jobs/store:8080',
    )
    expect(codes).toContain('default-deny-missing')
    expect(codes).not.toContain('pattern-unmatched')
  })

  test('is refused with a hint if its key is misspelled', async () => {
    const { review } = changingPods(runsOf('sales', 'load'))
    const { code, err } = await review('--start', 'all', '--allow', 'jobs/run-id=* -> jobs/store:8080')
    expect([code, err]).toEqual([2, expect.stringContaining('did you mean run_id=*')])
  })
})
