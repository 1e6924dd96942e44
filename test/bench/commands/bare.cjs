/** The least that a Node.js program must do for a command: one request, whose response it prints. */
const [url, token, caFile] = process.argv.slice(2);
const options = {
  headers: { 'X-Consul-Token': token },
  ca: caFile && require('node:fs').readFileSync(caFile),
};
require(caFile ? 'node:https' : 'node:http').get(url, options, (response) => {
  if (response.statusCode !== 200) process.exitCode = 1;
  response.pipe(process.stdout);
});
