/** `policy review --web` in Chromium, for a small untidy company with five intrusions. */

import { once } from 'node:events'
import { chmodSync, cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { request } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Page } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, vi } from 'vitest'
import { writeCompany } from '../../bench/company/company-files'
import { object, regularCalls, stock, till } from '../support/cilium-shop'
import { readTree, readUnmarkedTree } from '../support/read-tree'
import { runWords } from '../support/run-words'
import { expandLines } from '../support/stored-lines'
import { answer, answerAll, item, progress, rows, runCommands, serveReview, shop, summary } from './review-steps'
import { company, intruders, thiefNamespace as own, theft } from './small-company'
import { allViolations, button, link, test, textOf, withBrowser } from './steps'

const open = withBrowser()
const root = mkdtempSync(join(tmpdir(), 'portolan-web-'))
const [objects, flows] = [join(root, 'cluster.json'), join(root, 'flows.jsonl')]
beforeAll(() => {
  writeCompany(company, root)
  vi.stubEnv('XDG_STATE_HOME', join(root, 'state'))
})
afterAll(() => {
  vi.unstubAllEnvs()
  rmSync(root, { recursive: true })
})

function serve(directory: string, ...words: string[]) {
  const isPiped = !words.includes('--flows')
  const input = [...(words.includes('--from') ? [] : ['--from', objects]), ...(isPiped ? ['--flows', '-'] : [])]
  return serveReview([directory, ...input, ...words], isPiped ? readFileSync(flows) : undefined)
}

const reviewWords = (directory: string) => ['policy', 'review', directory, '--from', objects, '--flows', flows]
const list = (page: Page) => page.getByRole('navigation', { name: 'Questions' })
const newDirectory = () => join(mkdtempSync(join(root, 'case-')), 'policies')

async function pullRequestText(page: Page) {
  await button(page, 'Pull request text').press('Enter')
  const text = await page.locator('dialog pre').textContent()
  await page.keyboard.press('Escape')
  return text
}

test('without any workload, neither the overview nor the summary counts pairs', async () => {
  const [namespaces, calls] = [join(root, 'namespaces.json'), join(root, 'calls.jsonl')]
  writeFileSync(namespaces, JSON.stringify(object('v1', 'Namespace', 'store', {})))
  writeFileSync(
    calls,
    regularCalls(till, stock)
      .map((call) => `${JSON.stringify(call)}\n`)
      .join(''),
  )
  const { url, review } = await serve(newDirectory(), '--from', namespaces, '--flows', calls, '-n', 'store')
  const { page } = await open(url.href)
  const pairs = page.getByRole('region', { name: 'Workload pairs that can connect' })
  await textOf(page.getByRole('region', { name: 'Namespaces with default deny' })).toMatch(/of \d+ namespace/)
  expect(await pairs.count()).toBe(0)
  await page.goto(review)
  await button(page, 'Summary').click()
  await textOf(summary(page)).toContain('What to know before you apply')
  expect(await pairs.count()).toBe(0)
})

test('the keys alone close the company, and write the files of the same decisions on the command line', async () => {
  const directory = newDirectory()
  const { page } = await open((await serve(directory)).url.href)
  await textOf(page.getByRole('region', { name: 'Workload pairs that can connect' })).toMatch(
    /[\d,]{3,}\s+now\s+\d+\s+with the usual rules/,
  )
  expect(page.url()).not.toContain('token')
  expect((await page.pdf({ format: 'A4' })).toString('latin1').match(/\/Type \/Page\b/g)).toHaveLength(1)
  const { questions } = JSON.parse(
    (await runWords([...reviewWords(directory), '-A', '--start', 'all', '-o', 'json'])).out,
  )
  await textOf(page.getByRole('region', { name: 'Next step' })).toContain(questions[0].title)
  await textOf(page.getByRole('row', { name: new RegExp(`^${own} `) })).toMatch(
    new RegExp(`${company.namespaces[own].team}\\s+Needs answers\\s+\\d+ questions`),
  )
  await page.getByRole('link', { name: 'Start the review' }).press('Enter')
  await textOf(item(page)).toMatch(/^Unexplained\s+Team \w+/)
  await page.keyboard.press('r')
  await page.keyboard.type('<b>a scan</b> at 1\n')
  const asked: string[] = []
  const keys = await answerAll(page, (title) => (asked.push(title) === 1 ? 'b' : undefined))
  expect(asked.slice(0, questions.length)).toEqual(questions.map(({ title }) => title))
  expect(keys).toBeLessThanOrEqual(25)
  await textOf(summary(page)).toMatch(/^READY \d+ namespaces can be closed/)
  const replay = page.getByRole('region', { name: 'Replay' })
  await textOf(replay.locator('[data-label=Now] .badge')).toMatch(/^(Gets through\n?)+$/)
  await textOf(replay.locator('[data-label^=With] .badge')).toMatch(/^(Fails\n?)+$/)
  await textOf(page.getByRole('region', { name: 'Apply' })).toMatch(/Watch for a week.*Or enforce now/s)
  await textOf(summary(page)).toContain('<b>a scan</b> at 1')
  await page.getByText('The same decisions on the command line').click()
  const commands = await page.locator('details .command-line code').allTextContents()
  expect(existsSync(directory)).toBe(false)
  const text = await pullRequestText(page)
  expect(text).toMatch(/^### READY/)

  await button(page, 'Write files').press('Enter')
  await textOf(summary(page)).toMatch(/^READY.*Wrote \d+ files.*Written files.*\.yaml/s)
  await progress(page).toBe(`${keys} answered`)
  await expect.poll(() => page.locator('details .command-line code').allTextContents()).toEqual(commands)
  const base = newDirectory()
  mkdirSync(base)
  expect(text.replace('--flows -', `--flows ${flows}`)).toBe(
    (await runWords([...reviewWords(directory), '--base', base, '-o', 'md'])).out,
  )
  expect(await pullRequestText(page)).toBe(text)
  const byCommand = newDirectory()
  await runCommands(commands.map((line) => line.replace(directory, byCommand).replace('--flows -', `--flows ${flows}`)))
  expect(readUnmarkedTree(directory)).toEqual(readUnmarkedTree(byCommand))
  const lines = Object.entries(readTree(directory)).flatMap(([name, text]) =>
    name.endsWith('portolan-access.txt') ? (expandLines(text).match(/^(deny|wait) .*/gm) ?? []) : [],
  )
  const stopped = lines.map((line) => line.replaceAll(/\/[A-Z]\w+\//g, '/'))
  for (const { client, server } of intruders)
    expect(stopped).toContainEqual(expect.stringContaining(`${client} → ${server}`))
})

test('rows are sorted, searched and answered together, and one answer takes the others', async () => {
  const { page } = await open((await serve(newDirectory(), '-n', own)).review)
  await page.getByLabel('Group by team').click()
  await textOf(list(page).locator('h2')).toContain(`Team ${company.namespaces[own].team}`)
  await button(list(page), /regular connections/).click()
  await page.reload()
  await textOf(list(page).locator('[aria-current=true]')).toContain('regular connections')
  const titles = () => rows(page).locator('b').allTextContents()
  const ascending = (await titles()).sort()
  await button(item(page), 'Name').dblclick()
  expect(await titles()).toEqual(ascending.toReversed())
  await page.keyboard.press('e')
  await page.keyboard.type(`${own}/postgres`)
  const found = await titles()
  expect(found).toEqual(ascending.toReversed().filter((title) => title.includes(`${own}/postgres`)))
  await answer(page, new RegExp(`^Allow.*: all ${ascending.length} rows`)).waitFor()
  await rows(page).getByRole('checkbox').first().press('Space')
  await rows(page)
    .getByRole('checkbox')
    .last()
    .click({ modifiers: ['Shift'] })
  await page.keyboard.press('b')
  await button(rows(page).first(), 'Ask the team').click()
  await answer(page, /^Allow/).click()
  await button(page, 'Summary').click()
  await textOf(page.getByRole('region', { name: 'Replay' }).locator('[data-label^=With] .badge')).toBe(
    found
      .slice(1)
      .map(() => 'Fails')
      .join('\n'),
  )
  await link(page, 'Waiting').click()
  await textOf(page.locator('.row-table b')).toBe(found[0])
})

test('a laptop shows eight rows of a large table, with the details of the one that was clicked', async () => {
  const { page } = await open((await serve(newDirectory())).review, { viewport: { width: 1366, height: 850 } })
  await button(list(page), /external destinations/).click()
  await rows(page).nth(1).locator('b').click()
  await textOf(item(page).locator('[aria-current=true] + .row-details')).toMatch(/had .*address.*Proposed: Allow/s)
  expect(await item(page).locator('.row-details').count()).toBe(1)
  const [eighth, answers] = [await rows(page).nth(7).boundingBox(), await item(page).locator('footer').boundingBox()]
  expect(eighth.y + eighth.height).toBeLessThanOrEqual(answers.y)
})

test('a team finds its waiting connection, copies its sheet, and writes its answer', async () => {
  const directory = newDirectory()
  const { team } = company.namespaces[own]
  const { page } = await open((await serve(directory, '--start', own)).review, {
    permissions: ['clipboard-read', 'clipboard-write'],
  })
  await answerAll(page)
  await button(page, 'Write files').click()
  await textOf(summary(page)).toContain('Wrote')
  await page.getByRole('link', { name: /Send each team its sheet/ }).click()
  await page.getByRole('combobox', { name: 'Team' }).selectOption(team)
  const rowIn = (scope: Page) => scope.getByRole('row', { name: `${theft.client} → ${theft.server}` })
  await textOf(rowIn(page)).toContain('30 days left')
  await button(page, 'Copy the sheet').click()
  const { out: sheet } = await runWords([...reviewWords(directory), '--owner', team, '-o', 'md'])
  const withoutCommand = (text: string) => text.replace(/^portolan policy review.*/m, '')
  expect(withoutCommand(await page.evaluate('navigator.clipboard.readText()'))).toBe(withoutCommand(sheet))

  await link(page, 'Overview').click()
  await textOf(page.getByRole('row', { name: new RegExp(`^${own} `) })).toMatch(/\d waiting/)

  const { url } = await serve(directory, '--owner', team)
  const ofTeam = (await open(`${url.origin}/waiting${url.hash}`)).page
  const heading = ofTeam.getByRole('heading', { name: /for a team$/ })
  const waiting = Number.parseInt(await heading.textContent(), 10)
  await button(rowIn(ofTeam), 'Block').click()
  await textOf(heading).toMatch(new RegExp(`^${waiting - 1} connection`))
  await link(ofTeam, 'See the change').click()
  await textOf(ofTeam.getByRole('region', { name: 'Replay' })).toMatch(new RegExp(`${theft.server}.*Fails`, 's'))
  await button(ofTeam, 'Write files').click()
  await textOf(summary(ofTeam)).toMatch(/^READY.*Wrote/s)
  expect(readTree(directory)[`${own}/portolan-access.txt`]).toMatch(/^deny .*worker -> .*postgres:5432/m)
})

test('answers belong to the directory, and pass between the browser and the terminal', async () => {
  const directory = newDirectory()
  const first = await serve(directory, '-n', own)
  const before = (await open(first.review)).page
  await Promise.all([before.waitForResponse(/session\/change$/), answer(before, /^Block/).click()])
  await first.stop()

  // The terminal continues, takes one proposal, and is then cut off.
  async function* typeAndFail() {
    yield Buffer.from('\nt\n')
    throw new Error('the terminal is gone')
  }
  const terminal = { isTerminal: true, isMonochrome: true, hasKeyboard: () => true, stdin: typeAndFail() }
  const { out } = await runWords([...reviewWords(directory), '-n', own, '-i'], terminal)
  expect(out).toMatch(/An earlier review of this directory left.*2 of \d/s)

  const second = await serve(`${directory}/../policies/`, '-n', own, '--flows', flows)
  const { page } = await open(second.review)
  await button(page, 'Continue').click()
  await progress(page).toMatch(/^2 answered/)
  await second.stop()

  const third = await serve(directory, '-n', own)
  const [other, waiting] = [(await open(third.review)).page, (await open(third.review)).page]
  await button(other, 'Discard them').click()
  await button(other, 'Yes').click()
  await progress(other).toMatch(/^0 answered/)
  await progress(waiting).toMatch(/^0 answered/)
})

const savedAnswers = (page: Page) => page.getByRole('region', { name: 'Saved answers' })

test('saved answers are listed with their date, and each one that the files contradict is asked again', async () => {
  const directory = newDirectory()
  const first = await serve(directory, ...shop)
  const before = (await open(first.review)).page
  await Promise.all([before.waitForResponse(/session\/change$/), answer(before, /^Block/).click()])
  await first.stop()
  const pulled = ['--allow', 'febf6d34', '--ask', '548c4bc7', '--allow', 'usual']
  await runWords(['policy', 'review', directory, ...shop, ...pulled])

  const { review, stop } = await serve(directory, ...shop)
  const { page } = await open(review)
  await textOf(savedAnswers(page)).toMatch(/\d{4}-\d\d-\d\d\s+shop\/web → shop\/db:5432\s+Your answer: Block/)
  expect(await allViolations(page)).toEqual([])
  await button(page, 'Continue').click()
  const question = page.getByRole('region', { name: 'Contradicted answer' })
  await textOf(question).toMatch(/shop\/db:5432.*The files now allow it\./s)
  await button(page, 'Use my answer').click()
  await textOf(question).toMatch(/files\.example\.net.*until its team answers/s)
  await button(page, 'Keep the files as they are').click()
  await button(page, 'Write files').click()
  await textOf(summary(page)).toMatch(/^READY.*Wrote/s)
  const lines = expandLines(readTree(directory)['portolan-access.txt']).match(/^(deny|wait) \w+/gm)
  expect(lines.sort()).toEqual(['deny febf6d34', 'wait 548c4bc7'])
  await stop()
  await textOf(summary((await open((await serve(directory, ...shop)).review)).page)).toMatch(/^READY.*No file changes/s)
})

test('the answers that 0.9.0 kept in the browser are resumed, unless they allow an address', async () => {
  const directory = newDirectory()
  const { url, review, stop } = await serve(directory, ...shop)
  // The digests are those that 0.9.0 computes for this input.
  const decisions = [
    ['deny', 'febf6d34', 'ec474f23c9a9'],
    ['allow', '548c4bc7', '51e4d138f73d'],
    ['allow', 'usual', '6becbc897d9a'],
  ].map(([verb, id, digest]) => ({ verb, id, saw: { id, digest }, round: 0, title: id, text: verb }))
  const keyOf = (path: string) => `portolan-cluster-review:${path} portolan policy review ${path} ${shop.join(' ')}`
  const value = JSON.stringify({ decisions, checkedRounds: 0, skipped: [], refused: [], generation: 0 })
  const localStorage = [directory, `${directory} 2`].map((path) => ({ name: keyOf(path), value }))
  const { page } = await open(review, {
    storageState: { cookies: [], origins: [{ origin: url.origin, localStorage }] },
  })
  await textOf(savedAnswers(page)).toMatch(/3 decisions.*Undated/s)
  expect(await page.evaluate('Object.keys(localStorage).filter((key) => key.includes("review:"))')).toEqual([
    keyOf(`${directory} 2`),
  ])
  await button(page, 'Continue').click()
  await textOf(page.locator('.notice.info')).toContain('1 saved decision was not resumed')
  await answerAll(page)
  await button(page, 'Write files').click()
  await textOf(summary(page)).toMatch(/^READY.*Wrote/s)
  expect(expandLines(readTree(directory)['portolan-access.txt'])).toMatch(/^deny febf6d34/m)
  await stop()
  await textOf(summary((await open((await serve(directory, ...shop)).review)).page)).toMatch(/^READY.*No file changes/s)
})

test('files that cannot be written are not READY until that is repaired', async () => {
  const directory = newDirectory()
  const decisions = join(directory, 'portolan-decisions.txt')
  mkdirSync(directory)
  writeFileSync(decisions, '', { mode: 0o444 })
  const { page } = await open((await serve(directory, ...shop)).review)
  await answerAll(page)
  await textOf(summary(page)).toMatch(
    /^NOT READY The files .* cannot be written.*portolan-decisions\.txt is read-only/s,
  )
  expect(await summary(page).textContent()).not.toContain('kubectl')
  chmodSync(decisions, 0o644)
  await button(summary(page).locator('.notice.bad'), 'Read again').click()
  await textOf(summary(page)).toMatch(/^READY/)
})

test('an answer that cannot be saved is reported, and is saved once that is possible', async () => {
  const state = newDirectory()
  writeFileSync(state, '')
  vi.stubEnv('XDG_STATE_HOME', state)
  const directory = newDirectory()
  const { review, stop } = await serve(directory, '-n', own)
  const restart = () => stop().then(() => serve(directory, '-n', own))
  onTestFinished(() => void vi.stubEnv('XDG_STATE_HOME', join(root, 'state')))
  const { page } = await open(review)
  await answer(page, /proposed/).click()
  await textOf(page.locator('.notice.bad')).toMatch(/are not saved.*cannot be written/)
  rmSync(state)
  await page.locator('.notice.bad').waitFor({ state: 'detached' })
  const other = (await open((await restart()).review)).page
  await button(other, 'Continue').click()
  await progress(other).toMatch(/^1 answered/)
})

test('the files are written although the record is gone, and their answers are not offered again', async () => {
  const copy = `${newDirectory()}.jsonl`
  cpSync(flows, copy)
  const directory = newDirectory()
  const { review, stop } = await serve(directory, '-n', own, '--flows', copy)
  const { page } = await open(review)
  await answerAll(page)
  rmSync(copy)
  await button(page, 'Read again').click()
  await textOf(summary(page).locator('.bad-text')).toContain(copy)
  await button(page, 'Write files').click()
  await textOf(summary(page)).toMatch(/^READY.*Wrote.*portolan policy apply/s)
  await stop()
  await textOf(summary((await open((await serve(directory, '-n', own)).review)).page)).toMatch(
    /^READY.*No file changes/s,
  )
})

test('a decision survives a reload and can be undone, and a refused one returns with its cause', async () => {
  const { page } = await open((await serve(newDirectory(), '-n', own)).url.href)
  await link(page, 'Review').click()
  const first = await item(page).locator('h2').textContent()
  await page.keyboard.press('1')
  await page.reload()
  await progress(page).toMatch(/^1 answered/)
  await page.keyboard.press('u')
  await progress(page).toMatch(/^0 answered/)
  expect(await item(page).locator('h2').textContent()).toBe(first)
  await item(page).locator('.choice').first().dblclick()
  await progress(page).toMatch(/^1 answered/)
  await page.keyboard.press('u')

  await button(page, 'State a guarantee').click()
  await page.keyboard.type(`${own}/work`)
  // The page loads its completions after it has opened.
  await page
    .getByRole('option', { name: `${own}/work` })
    .first()
    .waitFor()
  await page.keyboard.press('ArrowDown')
  await page.keyboard.press('Enter')
  await page.getByRole('combobox', { name: 'Server' }).fill(theft.server)
  await page.keyboard.press('Tab')
  await page.getByRole('combobox', { name: 'Ports' }).fill('0')
  await button(page, 'Guarantee').click()
  await textOf(page.getByRole('dialog').locator('.notice')).toContain('port')
  await page.getByRole('combobox', { name: 'Ports' }).fill('')
  await button(page, 'Guarantee').click()
  await page.getByLabel('Search the questions').fill(`${theft.client} → ${theft.server}`)
  await item(page).locator('.choice[data-verb=a]').click()
  await button(page, 'Summary').click()
  await textOf(page.locator('.notice.bad')).toMatch(/was refused, and your other decisions are kept: .*guarantee/s)
  await textOf(item(page)).toContain(theft.server)
  await textOf(page.getByRole('region', { name: 'Answered' })).toContain('Guarantee')
})

test('a guarantee takes an exception, which is kept after a reload', async () => {
  const { page } = await open((await serve(newDirectory(), '-n', own)).review)
  await item(page).waitFor()
  await button(page, 'State a guarantee').click()
  await page.getByRole('combobox', { name: 'Client' }).fill(`${own}/*`)
  await page.getByRole('combobox', { name: 'Server' }).fill(theft.server)
  await page.keyboard.press('Tab')
  await page.getByLabel('Exceptions').fill(theft.client)
  await button(page, 'Guarantee').click()
  await textOf(page.getByRole('dialog').locator('.notice')).toContain('The exception')
  await page.getByLabel('Exceptions').fill(`${theft.client} -> ${theft.server}\n`)
  await button(page, 'Guarantee').click()
  await button(page, 'Summary').click()
  await textOf(summary(page)).toContain('with 1 exception')
  await page.reload()
  await button(page, 'Summary').click()
  await textOf(summary(page)).toContain('with 1 exception')
})

test('the overview lists an isolation, with the command that ends it', async () => {
  const input = ['--from', 'samples/review/cluster.yaml', '--from', 'samples/review-deny']
  const isolation = join(root, 'isolation.yaml')
  writeFileSync(isolation, (await runWords(['policy', 'isolate', 'shop/web', ...input])).out)
  const { url } = await serve(newDirectory(), ...input, '--from', isolation, '--flows', 'samples/review/flows.jsonl')
  const { page } = await open(url.href)
  await textOf(page.getByRole('region', { name: 'Isolated workloads' })).toMatch(
    /shop\/Deployment\/web is cut off.*kubectl delete globalnetworkpolicy/s,
  )
})

test('a file that has changed on disk is not overwritten, and the decisions are kept', async () => {
  const directory = newDirectory()
  mkdirSync(directory)
  const decisions = join(directory, 'portolan-decisions.txt')
  writeFileSync(decisions, '# first\n')
  const { page } = await open((await serve(directory, '-n', own)).url.href)
  await link(page, 'Review').click()
  await answerAll(page)
  // The file changes after the page has last looked at the disk.
  await page.route(
    /\/write$/,
    (route) => {
      writeFileSync(decisions, '# second\n')
      return route.continue()
    },
    { times: 1 },
  )
  await button(page, 'Write files').click()
  const refusal = summary(page).locator('.notice.bad')
  await textOf(refusal).toContain('The files on disk have changed, so nothing was written')
  expect(readTree(directory)).toEqual({ 'portolan-decisions.txt': '# second\n' })
  await button(page, 'Write files').click()
  await textOf(summary(page)).toMatch(/^READY.*Wrote/s)
  expect(readFileSync(decisions, 'utf8')).toMatch(/^# second\n.*^accept /ms)
})

test('READY says that one direction stays open, and the scope closes it later', async () => {
  const { page } = await open((await serve(newDirectory(), '--start', own, '--direction', 'ingress')).url.href)
  await link(page, 'Review').click()
  await answerAll(page)
  await button(page, 'Write files').click()
  await textOf(summary(page)).toMatch(/^READY .*The egress of \w+ stays open.*Wrote/s)
  await button(page, 'Scope').click()
  await button(page, 'Both directions').click()
  await button(page, 'Use this scope').click()
  await textOf(list(page)).toContain('regular connections')
})

test('the server needs its token, and refuses a foreign Host or Origin', async () => {
  const directory = newDirectory()
  const { url, token } = await serve(directory, '-n', own)
  const write = async (headers: Record<string, string>) => {
    const sent = request(`${url.origin}/api/v1/cluster-review/write`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...headers },
    })
    sent.end(JSON.stringify({ rounds: [[{ verb: 'allow', id: 'usual' }]] }))
    return (await once(sent, 'response'))[0].resume().statusCode
  }
  const authorization = `Bearer ${token}`
  expect(url.hostname).toBe('127.0.0.1')
  expect([
    await write({}),
    await write({ authorization: 'Bearer another-token' }),
    await write({ authorization, host: 'rebound.example' }),
    await write({ authorization, origin: 'https://other.example' }),
    await write({ authorization, origin: 'http://127.0.0.1:1' }),
  ]).toEqual([401, 401, 403, 403, 403])
  expect(existsSync(directory)).toBe(false)
  expect(await write({ authorization, origin: url.origin })).toBe(200)
  expect(existsSync(directory)).toBe(true)
})

test('bad input and misuse end the command before it serves anything', async () => {
  const review = (...words: string[]) => runWords(['policy', 'review', '--web', '--from', objects, ...words])
  expect(await review('--flows', flows)).toMatchObject({ code: 2, err: expect.stringContaining('--web needs DIR') })
  expect(await review(newDirectory(), '--flows', flows, '--allow', 'usual')).toMatchObject({ code: 2 })
  expect(await review(newDirectory(), '--flows', flows, '--start', `${own}x`)).toMatchObject({
    code: 2,
    err: expect.stringMatching(`did you mean ${own}`),
  })
})

test.each([
  [1440, 'light'],
  [390, 'dark'],
] as const)(
  'at %d pixels in the %s theme, every screen fits, and axe finds no violation',
  async (width, colorScheme) => {
    const { url } = await serve(newDirectory(), '--start', own)
    const { page } = await open(url.href, { viewport: { width, height: 900 }, colorScheme })
    const examine = async (selector: string) => {
      await page.locator(selector).first().waitFor()
      expect.soft(await allViolations(page), selector).toEqual([])
      const overflow = await page
        .locator('html, .page, .inbox-main, dialog')
        .evaluateAll((all) => all.map((one) => one.scrollWidth - one.clientWidth))
      expect.soft(Math.max(...overflow), selector).toBe(0)
    }
    await examine('progress.remaining')
    await link(page, 'Review').click()
    await examine('.other-calls')
    await page.goto(`${url.origin}/review?item=usual`)
    await button(rows(page).first(), 'Allow').click()
    await examine('.row-table')
    await button(page, /^Allow a connection/).click()
    await page.keyboard.type(own)
    await examine('[role=option]')
    await page.keyboard.press('Escape')
    await button(page, 'Close').click()
    await button(page, 'Scope').click()
    await examine('.namespace-choices')
    await page.keyboard.press('Escape')
    await expect.poll(() => page.evaluate('document.activeElement.textContent')).toContain('Scope')
    await item(page).locator('h2').focus()
    await answerAll(page)
    await page.locator('.file-changes summary').first().click()
    await examine('.file-changes .mono.good')
    await link(page, 'Waiting').click()
    await examine('.row-table')
    await page.goto(`${url.origin}/access?workload=${own}/StatefulSet/postgres&hops=2`)
    await examine(`[aria-label="Through ${own}/api"]`)
    await page.getByRole('button', { name: new RegExp(`^${own}/api`) }).click()
    const selected = page.locator('tr[aria-current]')
    await textOf(selected).toMatch(new RegExp(`^${own}/api\\s+TCP 5432.*20\\d\\d-`, 's'))
    await button(selected, /^\d rules? of/).click()
    await textOf(page.getByRole('dialog')).toMatch(/spec\.ingress\[\d\] of NetworkPolicy \w+\/postgres.*- from:/s)
    await examine('.rule-source')
    await page.keyboard.press('Escape')
    await button(selected, /^Remove/).click()
    await examine('.change-effects dl')
    await page.keyboard.press('Escape')
    await link(page, 'Map').click()
    await examine('.canvas :is(.card, table)')
  },
)
