/** The policy's rules, each with the recorded flows that it matches. */
import { Plus, Trash2 } from 'lucide-react'
import { type ReactNode, useState } from 'react'
import type { Document } from 'yaml'
import { type NewRule, type RuleSection, ruleSections } from '#query/map/rule-syntax'
import type { PolicyReview } from '#wire/analysis-record'
import { IconButton } from '../parts/controls'
import { plural, printAgo } from '../parts/format'
import { Notice } from '../parts/states'
import { addRule, deniesWithoutRules, type Rule, removeRule } from './policy-document'
import { FlowSetList } from './policy-impact'

type Props = {
  readonly text: string
  readonly document: Document
  readonly hasFlows: boolean
  readonly rules: readonly Rule[] | undefined
  readonly review: PolicyReview | undefined
  readonly onChange: (text: string) => void
  readonly onShow: (rule: Rule) => void
}

const titles = {
  ingress: 'Ingress: allow from',
  egress: 'Egress: allow to',
  ingressDeny: 'Ingress: deny from',
  egressDeny: 'Egress: deny to',
}

export function RuleList({ text, document, rules, review, hasFlows, onChange, onShow }: Props): ReactNode {
  if (rules === undefined)
    return (
      <div className="pane">
        <Notice>Fix the YAML syntax to see the rules.</Notice>
      </div>
    )
  return (
    <section className="pane stack" aria-label="Rules">
      {ruleSections.map((section) => {
        const own = rules.filter((rule) => rule.section === section)
        const isAllow = section === 'ingress' || section === 'egress'
        return (
          (isAllow || own.length > 0) && (
            <div key={section} className="stack tight">
              <h3>{titles[section]}</h3>
              {own.map((rule) => (
                <RuleCard
                  key={rule.path}
                  rule={rule}
                  review={review}
                  hasFlows={hasFlows}
                  onShow={() => onShow(rule)}
                  onRemove={() => onChange(removeRule(text, rule))}
                />
              ))}
              {own.length === 0 && <p className="muted">{describeEmpty(document, section)}</p>}
              {isAllow && <AddRule section={section} onAdd={(rule) => onChange(addRule(text, rule))} />}
            </div>
          )
        )
      })}
    </section>
  )
}

function describeEmpty(document: Document, section: RuleSection): string {
  const isDenied = deniesWithoutRules(document, section)
  if (isDenied === undefined) return 'No rules.'
  return isDenied ? `No rules, so this policy allows no ${section}.` : `This policy does not restrict ${section}.`
}

type CardProps = Pick<Props, 'review' | 'hasFlows'> & {
  readonly rule: Rule
  readonly onShow: () => void
  readonly onRemove: () => void
}

function RuleCard({ rule, review, hasFlows, onShow, onRemove }: CardProps): ReactNode {
  const [isOpen, setOpen] = useState(false)
  const flows = review?.rules.find(({ path }) => path === rule.path)?.flows
  const allowsDropped = review?.unblocked.items.some(({ source, destination, port }) =>
    flows?.items.some((flow) => flow.source === source && flow.destination === destination && flow.port === port),
  )
  const peers = rule.peers.join('; ')
  return (
    <div className="box rule">
      <div className="row">
        <button type="button" className="spacer" title="Show in the YAML" onClick={onShow}>
          <b>{peers}</b>
          <small>{rule.ports.join(', ') || 'All ports'}</small>
        </button>
        <IconButton label={`Remove ${rule.section} rule ${peers}`} icon={Trash2} onClick={onRemove} />
      </div>
      {flows ? (
        <button type="button" className="link usage" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          {plural(flows.connections, 'connection')}
          {flows.lastSeen && `, last ${printAgo(flows.lastSeen)}`}
        </button>
      ) : (
        review?.policy && hasFlows && <span className="badge warn">No connections</span>
      )}
      {rule.comment !== '' && (
        <small>
          <i className="origin">{rule.comment.replaceAll('\n ', '\n')}</i>
        </small>
      )}
      {allowsDropped && <span className="badge warn">Allows dropped traffic</span>}
      {isOpen && flows && <FlowSetList flows={flows} />}
    </div>
  )
}

function AddRule({
  section,
  onAdd,
}: Pick<NewRule, 'section'> & { readonly onAdd: (rule: NewRule) => void }): ReactNode {
  const [isOpen, setOpen] = useState(false)
  if (!isOpen)
    return (
      <button type="button" className="link" onClick={() => setOpen(true)}>
        <Plus /> Add {section} rule
      </button>
    )
  const submit = (form: FormData): void => {
    const read = (name: string): string => String(form.get(name)).trim()
    onAdd({ section, peer: read('peer'), namespace: read('namespace'), port: read('port'), protocol: read('protocol') })
    setOpen(false)
  }
  return (
    <form className="box rule stack tight" action={submit}>
      <label className="field">
        Pod labels or CIDR
        <input
          name="peer"
          required
          pattern="[^=,]+=[^=,]*(,[^=,]+=[^=,]*)*|[0-9a-fA-F:.]+/\d+"
          placeholder="app=web or 10.0.0.0/8"
        />
      </label>
      <label className="field">
        Pod namespace
        <input name="namespace" placeholder="Same as the policy" />
      </label>
      <div className="row">
        <label className="field spacer">
          Port
          <input name="port" type="number" min={1} max={65535} required />
        </label>
        <label className="field">
          Protocol
          <select name="protocol">
            <option>TCP</option>
            <option>UDP</option>
            <option>SCTP</option>
          </select>
        </label>
      </div>
      <div className="row">
        <button type="submit" className="button primary">
          Add rule
        </button>
        <button type="button" className="button" onClick={() => setOpen(false)}>
          Cancel
        </button>
      </div>
    </form>
  )
}
