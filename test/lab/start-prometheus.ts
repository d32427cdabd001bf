/** A real Prometheus on the lab's hub, which scrapes the broker and evaluates the chart's traffic rules. */
import { execFileSync } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isOnPath } from './binaries'
import { chartPath } from './chart'
import type { Json } from './control-plane'
import type { Lab } from './lab'

/** Returns the labels of each series of an instant query. */
export type QueryPrometheus = (query: string) => Promise<readonly Json[]>

const address = '127.0.0.1:19090'

export function startPrometheus({ hub, directory }: Lab, brokerUrl: string, token: string): QueryPrometheus {
  const home = join(directory, 'prometheus')
  mkdirSync(home)
  const config = {
    global: { scrape_interval: '5s', evaluation_interval: '5s' },
    rule_files: [join(chartPath, 'files/traffic-rules.yaml')],
    scrape_configs: [
      {
        job_name: 'broker',
        metrics_path: '/metrics/traffic',
        authorization: { credentials: token },
        static_configs: [{ targets: [new URL(brokerUrl).host] }],
      },
    ],
  }
  writeFileSync(join(home, 'config.yaml'), JSON.stringify(config))
  hub.spawn([
    installPrometheus(home),
    `--config.file=${home}/config.yaml`,
    `--storage.tsdb.path=${home}/data`,
    `--web.listen-address=${address}`,
  ])
  return async (query) => {
    const reply = await hub.run([
      'curl',
      '-fsS',
      '--noproxy',
      '*',
      '--data-urlencode',
      `query=${query}`,
      `http://${address}/api/v1/query`,
    ])
    return JSON.parse(reply).data.result.map(({ metric }: Json) => metric)
  }
}

/** Installing Debian's package would start a server on this machine, so it is only unpacked. */
function installPrometheus(directory: string): string {
  if (isOnPath('prometheus')) return 'prometheus'
  const unpack =
    'apt-get download prometheus || { apt-get update && apt-get download prometheus; } && dpkg --extract ./*.deb unpacked'
  execFileSync('sh', ['-c', unpack], { cwd: directory, stdio: 'pipe' })
  return join(directory, 'unpacked/usr/bin/prometheus')
}
