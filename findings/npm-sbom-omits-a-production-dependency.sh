#!/bin/sh
# `npm sbom --omit dev` leaves out a direct production dependency if a development dependency also names it, here as an optional peer.
# `npm ci --omit dev` installs that package, so the SBOM lacks software that is shipped. There is no warning.
#
# Seen with npm 11.19.1, `yaml` in dependencies and `postcss-load-config` in devDependencies: "installed: ms yaml", but "in the SBOM: ms".
# rollcall lists what is in node_modules instead (agent/package/sbom.js).
set -eu
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cd "$folder"
npm install --silent --no-save --prefix tools npm@11.19.1
pinned_npm() { node "$folder/tools/node_modules/npm/bin/npm-cli.js" "$@"; }
mkdir project
cd project
cat > package.json <<'END'
{
  "name": "project",
  "version": "1.0.0",
  "dependencies": { "ms": "2.1.3", "yaml": "2.8.1" },
  "devDependencies": { "postcss-load-config": "6.0.1" }
}
END
pinned_npm install --silent
listed=$(pinned_npm sbom --sbom-format cyclonedx --omit dev | node -p 'JSON.parse(fs.readFileSync(0)).components.map(({ name }) => name).join(" ")')
pinned_npm ci --silent --omit dev
installed=$(ls node_modules | xargs)
echo "npm $(pinned_npm --version)"
echo "installed: $installed"
echo "in the SBOM: $listed"
[ "$installed" = 'ms yaml' ]
[ "$listed" = ms ]
