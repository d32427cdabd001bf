/** Reads the templates and the default values of a chart and of its dependencies, from a directory or an archive. */

import { readFile } from 'node:fs/promises'
import { Readable } from 'node:stream'
import { Failure } from '#base/failure'
import { posix } from '#system/paths'
import { isFile } from '../../optional-files'
import { pathIn } from '../../path-spelling'
import { archiveFiles } from '../../read-archive'
import { listBelow } from '../../repository/render-chart'
import type { RenderedChart } from '../../repository/rendered-chart'

/** The texts by their paths in the chart. The archive of a dependency appears as `charts/NAME`. */
export type ChartFiles = ReadonlyMap<string, string>

type ChartFile = readonly [path: string, text: string]

const isWanted = (path: string): boolean =>
  /(?:^|\/)(?:Chart\.yaml|requirements\.yaml|values\.yaml|templates\/.*\.(?:ya?ml|tpl))$/.test(path)
const isDependency = (path: string): boolean => /(?:^|\/)charts\/[^/]+\.tgz$/.test(path)

/** Limits what one archive, with the archives in it, may unpack to. */
const maxBytes = 32 * 2 ** 20

export async function readChartFiles({
  path,
  additions,
}: Pick<RenderedChart, 'path' | 'additions'>): Promise<ChartFiles> {
  const entries = path.endsWith('.tgz') ? await readArchive(path, '') : await readDirectory(path, '')
  for (const addition of additions) {
    if ('text' in addition) entries.push([addition.to, addition.text])
    else if (isDependency(addition.to)) entries.push(...(await readArchive(addition.from, addition.to)))
    else entries.push(...(await readDirectory(addition.from, addition.to)))
  }
  return new Map(entries)
}

async function readDirectory(directory: string, prefix: string): Promise<ChartFile[]> {
  const entries: ChartFile[] = []
  for (const name of listBelow(directory)) {
    const [file, path] = [pathIn(directory, name), posix.join(prefix, name)]
    if (!isFile(file)) continue
    if (isDependency(path)) entries.push(...(await readArchive(file, path)))
    else if (isWanted(path)) entries.push([path, await readFile(file, 'utf8')])
  }
  return entries
}

/** `path` is that of the archive in its parent chart, or empty. An archive that only Helm can read yields no candidates. */
async function readArchive(file: string, path: string): Promise<ChartFile[]> {
  try {
    return await unpackChart(await readFile(file), path, { bytes: maxBytes })
  } catch (error) {
    if (error instanceof Failure) return []
    throw error
  }
}

async function unpackChart(packed: Buffer, path: string, budget: { bytes: number }): Promise<ChartFile[]> {
  const entries: ChartFile[] = []
  const source = { tar: Readable.from(packed), size: () => packed.length }
  for await (const file of archiveFiles(source, { name: path, remedy: 'pull the chart again' })) {
    // The archive has one directory, with the name of the chart.
    const inner = path === '' ? file.path.replace(/^[^/]*\//, '') : posix.join(posix.dirname(path), file.path)
    if (!isWanted(inner) && !isDependency(inner)) continue
    const chunks: Uint8Array[] = []
    for await (const chunk of (await file.open()) ?? []) {
      budget.bytes -= chunk.length
      if (budget.bytes < 0) return entries
      chunks.push(chunk)
    }
    if (isDependency(inner)) entries.push(...(await unpackChart(Buffer.concat(chunks), inner, budget)))
    else entries.push([inner, Buffer.concat(chunks).toString('utf8')])
  }
  return entries
}
