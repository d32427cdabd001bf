/** Returns the policies that a printed `policy apply` would write, which are those that `policy print` prints. */
import { loadAll } from 'js-yaml'
import { runWords } from './run-words'

export async function policiesOfApply(command: string) {
  const [, , , ...words] = command.replaceAll(/ --yes| --trial \w+/g, '').split(' ')
  const { code, out, err } = await runWords(['policy', 'print', ...words])
  if (code !== 0) throw new Error(`${command} exited with status ${code}:\n${err}`)
  return loadAll(out)
}
