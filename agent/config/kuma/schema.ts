/**
 * The tables and columns of Uptime Kuma 2.5 that the conversion uses. NULL, and a column that an older version
 * lacks, become '' or 0.
 */
import * as z from 'zod';

const text = z.union([z.string(), z.number().transform(String)]).catch('');
const number = z.coerce.number().catch(0);

/** The words of a text, as a union type. */
type Words<Text> = Text extends `${infer First} ${infer Rest}` ? First | Words<Rest> : Text;

function columns<Names extends string, Type>(type: Type, ...names: Names[]) {
  const entries = names.flatMap((line) => line.split(' ')).map((name) => [name, type]);
  return Object.fromEntries(entries) as Record<Words<Names>, Type>;
}

function table<Shape extends z.ZodRawShape>(shape: Shape) {
  return z.array(z.object({ id: number, ...shape })).default([]);
}

export const kumaSchema = z.object({
  monitor: table({
    ...columns(
      text,
      'name type description url hostname method body http_body_encoding headers ip_family keyword',
      'auth_method basic_auth_user basic_auth_pass bearer_token accepted_statuscodes_json',
      'json_path json_path_operator expected_value dns_resolve_type dns_resolve_server conditions',
      'smtp_security expected_tls_alert database_connection_string grpc_url rabbitmq_nodes',
      'kafka_producer_brokers snmp_version snmp_oid radius_password docker_container system_service_name',
    ),
    ...columns(
      number,
      'active parent interval timeout maxretries retry_interval resend_interval upside_down port',
      'maxredirects ignore_tls invert_keyword cache_bust proxy_id retry_only_on_status_code_failure',
      'expiry_notification domain_expiry_notification docker_host',
    ),
  }),
  heartbeat: table({ monitor_id: number, msg: text }),
  tag: table({ name: text }),
  monitor_tag: table({ monitor_id: number, tag_id: number, value: text }),
  proxy: table({
    ...columns(text, 'protocol host username password'),
    ...columns(number, 'port auth active'),
  }),
  docker_host: table({ docker_type: text, docker_daemon: text }),
  notification: table({ name: text, is_default: number, config: text }),
  monitor_notification: table({ monitor_id: number, notification_id: number }),
  status_page: table({ slug: text, title: text, description: text }),
  group: table({ name: text, status_page_id: number, weight: number }),
  monitor_group: table(columns(number, 'monitor_id group_id weight')),
  incident: table({
    ...columns(text, 'title content style created_date'),
    ...columns(number, 'status_page_id pin active'),
  }),
  maintenance: table({
    ...columns(text, 'title strategy start_date end_date start_time cron timezone'),
    ...columns(number, 'active duration interval_day'),
  }),
  monitor_maintenance: table({ monitor_id: number, maintenance_id: number }),
  setting: table({ key: text, value: text }),
});

export type Kuma = z.output<typeof kumaSchema>;
export type Monitor = Kuma['monitor'][number];
