/** A chart can require credentials that only its users have. They decide no connection, so a placeholder can replace them. */
import { dirname } from '#system/paths'
import { pathIn } from '../path-spelling'
import { RenderFailure } from '../render-directory'
import { valueAt } from './absent-section'
import { isNetworkValue } from './network-values'
import { readSmallFile } from './read-kustomizations'

const maxCredentials = 12
const credential = /(?:pass(?:word)?|secret|token|key|credentials?|user(?:name)?)$/i
/** Such a word can also start or divide the name, as in `secret_key_base` or `apiKeyId`. */
const credentialWord = /(?:[pP]assword|[sS]ecret|[tT]oken|[kK]ey)[_A-Z]\w*$/

/**
 * Renders a chart with a placeholder for each credential that a template demands, and also returns their paths.
 * `file` is its Chart.yaml.
 */
export async function withCredentials<Result>(
  file: string,
  render: (values: readonly string[]) => Promise<Result>,
  credentials: readonly string[] = [],
): Promise<Result & { readonly credentials: readonly string[] }> {
  try {
    return { ...(await render(credentials.map((path) => valueAt(path, 'placeholder')))), credentials }
  } catch (error) {
    if (!(error instanceof RenderFailure) || error.kind !== 'values') throw error
    const all = [...new Set([...credentials, ...(await demandedBy(error, file))])]
    if (all.length === credentials.length || all.length > maxCredentials) throw error
    return withCredentials(file, render, all)
  }
}

/** The credentials in the line that fails. A `fail` has its condition in the line before. */
async function demandedBy({ message }: RenderFailure, file: string): Promise<readonly string[]> {
  const places = [...message.matchAll(/[( ][\w.-]+\/(templates(?:\/[\w-][\w.-]*)+):(\d+):\d+/g)]
  const lines = await Promise.all(
    places.map(async ([, template = '', line]) => {
      const text = (await readSmallFile(pathIn(dirname(file), template))) ?? ''
      const [previous = '', own = ''] = ['', ...text.split('\n')].slice(Number(line) - 1)
      return /\bfail\b/.test(own) ? `${previous} ${own}` : own
    }),
  )
  return [...lines.join(' ').matchAll(/\.Values\.([\w.]+)/g)]
    .map(([, path = '']) => path)
    .filter((path) => credential.test(path) || (credentialWord.test(path) && !isNetworkValue(path)))
}
