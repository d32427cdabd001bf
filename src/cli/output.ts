/** The `-o` option, and the JSON and YAML formats that every result has. */
import { Option } from 'commander'
import { dumpForKubectl } from '#base/kubectl-yaml'

export type DataFormat = 'json' | 'yaml'

/** Builds the `-o` option, which accepts `text`, `json`, `yaml` and the given formats. */
export function outputOption(others: readonly string[] = [], description = 'Output format'): Option {
  const [wide, rest] = [others.filter((one) => one === 'wide'), others.filter((one) => one !== 'wide')]
  const option = new Option('-o, --output <format>', description).choices(['text', ...wide, 'json', 'yaml', ...rest])
  const { parseArg } = option
  const markdown = rest.find(isMarkdown)
  return option
    .argParser((format, last) => parseArg?.call(option, isMarkdown(format) ? (markdown ?? format) : format, last))
    .default('text')
}

const isMarkdown = (format: string): boolean => format === 'md' || format === 'markdown'

export function isDataFormat(output: string): output is DataFormat {
  return output === 'json' || output === 'yaml'
}

export function printData(value: unknown, format: DataFormat): string {
  const json = JSON.stringify(value, undefined, 2)
  // YAML goes through JSON, so that both formats have the same values.
  return format === 'json' ? `${json}\n` : dumpForKubectl(JSON.parse(json), { lineWidth: 120 })
}
