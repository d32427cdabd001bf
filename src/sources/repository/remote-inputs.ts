/** Supplies remote charts and bases from the directory of `--charts`, or by a download if the user allows one. */
import { getOrAdd } from '#base/get-or-add'
import type { Progress } from '../progress'
import { downloadBase, hostOfBase, type RemoteBase } from './download/download-base'
import { downloadChart } from './download/download-chart'
import { DownloadFailure, type DownloadPolicy, hostOf } from './download/download-policy'
import type { MissingInput } from './missing-inputs'
import { printRemote } from './print-remote'
import { pullCommand, readPulledCharts } from './pulled-charts'
import type { RemoteChart } from './targets'

export type RemoteOptions = {
  /** A directory of chart archives from `helm pull`. */
  readonly charts?: string | undefined
  /** Nothing is downloaded unless this is set. */
  readonly download?: DownloadPolicy | undefined
}

export type RemoteInputs = {
  readonly chart: (chart: RemoteChart) => Promise<{ readonly file: string } | MissingInput>
  readonly base: (url: string) => Promise<RemoteBase | MissingInput>
}

export async function createRemoteInputs(
  { charts, download }: RemoteOptions,
  progress: Progress,
): Promise<RemoteInputs> {
  const findChart = await readPulledCharts(charts)
  /** Each input is tried once in a run, and a failure affects only the units that need it. */
  const once = <T>() => {
    const known = new Map<string, Promise<T | MissingInput>>()
    return (key: string, missing: MissingInput, fetch: () => Promise<T>): Promise<T | MissingInput> => {
      progress.report(() => `fetching ${missing.title}`)
      return getOrAdd(known, key, () =>
        fetch().catch((error: unknown) => {
          if (!(error instanceof DownloadFailure)) throw error
          return { ...missing, host: undefined, pull: undefined, failure: error.message }
        }),
      )
    }
  }
  const [chartOnce, baseOnce] = [once<{ readonly file: string }>(), once<RemoteBase>()]
  return {
    chart: async (chart) => {
      const { name, version, repository } = chart
      const file = findChart(chart)
      if (file !== undefined) return { file }
      const missing = { title: name, name, pull: pullCommand(chart), host: hostOf(repository ?? '') }
      if (download === undefined || repository === undefined) return missing
      return chartOnce(JSON.stringify([repository, name, version]), missing, async () => ({
        file: await downloadChart({ name, version, repository }, download),
      }))
    },
    base: async (url) => {
      const missing = { title: printRemote(url), host: hostOfBase(url) }
      return download === undefined ? missing : baseOnce(url, missing, () => downloadBase(url, download))
    },
  }
}
