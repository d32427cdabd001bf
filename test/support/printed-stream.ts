/** Runs the `portolan` half of a printed step, and parses what kubectl would read. */
import { loadAll } from 'js-yaml'
import { runWords } from './run-words'

export async function streamOf(step: string) {
  const [, ...words] = (step.split(' | ')[0] ?? '').split(' ')
  const { code, out, err } = await runWords(words)
  if (code !== 0) throw new Error(`${step} exited with status ${code}:\n${err}`)
  return loadAll(out)
}
