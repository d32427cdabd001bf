/** A vitest reporter that records how long each test file takes, and the table that `scripts/test.mjs` prints from that. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs'

const slowestCount = 20

/** Appends a line for each file to `PORTOLAN_TEST_TIMES`. Unlike vitest's JSON report, it includes imports and hooks. */
// biome-ignore lint/style/noDefaultExport: vitest loads a reporter from the default export
export default class TimeReporter {
  onTestModuleEnd(testModule) {
    const { prepareDuration, setupDuration, collectDuration, duration } = testModule.diagnostic()
    const loadingMs = prepareDuration + setupDuration + collectDuration
    const time = {
      project: testModule.project.name,
      path: testModule.relativeModuleId,
      loadingMs,
      totalMs: loadingMs + duration,
    }
    appendFileSync(process.env.PORTOLAN_TEST_TIMES, `${JSON.stringify(time)}\n`)
  }
}

/** Returns the times of the projects and of the slowest files. Files run in parallel, so a sum exceeds the time of the run. */
export function printTimes(path) {
  if (!existsSync(path)) return ''
  const lines = readFileSync(path, 'utf8').split('\n').filter(Boolean)
  const files = lines.map((line) => JSON.parse(line)).sort((a, b) => b.totalMs - a.totalMs)
  const projects = [...new Set(files.map(({ project }) => project))].sort().map((project) => {
    const own = files.filter((file) => file.project === project)
    return printRow(own, `${project} (${own.length} ${own.length === 1 ? 'file' : 'files'})`)
  })
  return [
    '\n   TOTAL  LOADING  PROJECT, AS THE SUM OF ITS FILES',
    ...projects,
    '\n   TOTAL  LOADING  SLOWEST FILES',
    ...files.slice(0, slowestCount).map((file) => printRow([file], file.path)),
  ].join('\n')
}

function printRow(files, name) {
  const seconds = (field) => `${Math.round(files.reduce((sum, file) => sum + file[field], 0) / 1000)} s`.padStart(8)
  return `${seconds('totalMs')} ${seconds('loadingMs')}  ${name}`
}
