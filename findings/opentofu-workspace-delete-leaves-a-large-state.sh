#!/bin/sh
# OpenTofu's Consul backend saves a large state in chunks. `tofu workspace delete` reports success, but deletes only the key that lists
# the chunks. The whole state with its secrets stays in the store, also after the workspace is created again and saves another state.
# A small state is deleted, and a run that replaces a large state does delete the old chunks.
#
# Seen with OpenTofu 1.11.5 and Consul 1.8.7: "keys left of small: 0, of large: 2, with the secret: yes, after a new state: 2".
# The chunks count towards the size limit of rollcall's store until somebody deletes the prefix `PATH-env:NAME/`.
#
# Needs micromamba and Debian. Consul comes from Debian 11 (bullseye), from the mirror that the host already uses.
set -eu
folder=$(mktemp -d)
consul=''
trap 'kill $consul 2>/dev/null; rm -rf "$folder"' EXIT
cd "$folder"
mirror=$(apt-cache policy base-files | awk '$2 ~ /^http/ { print $2; exit }')
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror bullseye main" > sources.list
mkdir -p lists/partial cache/archives/partial
options="-qq -o APT::Sandbox::User=root -o Dir::Etc::sourcelist=$folder/sources.list -o Dir::Etc::sourceparts=- -o Dir::State::lists=$folder/lists -o Dir::Cache=$folder/cache"
apt-get $options update
apt-get $options download consul=1.8.7+dfsg1-2+b3
dpkg -x consul_*.deb .
micromamba create --yes --quiet --prefix "$folder/tofu" --channel conda-forge opentofu=1.11.5 >/dev/null
export PATH="$folder/usr/bin:$folder/tofu/bin:$PATH" TF_CLI_CONFIG_FILE=/dev/null

consul agent -dev >/dev/null &
consul=$!
until consul kv put ready >/dev/null 2>&1; do sleep 0.2; done
cat > main.tf <<'CONFIG'
terraform {
  backend "consul" { path = "state" }
}
output "text" {
  value     = file("text")
  sensitive = true
}
CONFIG
tofu init >/dev/null

# Arguments: the name of a new workspace, and the number of bytes in its state after the secret.
save() {
  { printf 'the-secret'; head -c "$2" /dev/zero | tr '\0' x; } > text
  tofu workspace new "$1" >/dev/null
  tofu apply -auto-approve >/dev/null
  tofu workspace select default >/dev/null
}
keys() { consul kv get -keys -separator= "state-env:$1"; }

save small 10
save large 600000
tofu workspace delete small >/dev/null
tofu workspace delete large >/dev/null
small=$(keys small | wc -l)
large=$(keys large | wc -l)
secret=no
if consul kv get -recurse state-env:large | grep -q the-secret; then secret=yes; fi
save large 10
result="keys left of small: $small, of large: $large, with the secret: $secret, after a new state: $(keys large/ | wc -l)"
echo "$result"
[ "$result" = 'keys left of small: 0, of large: 2, with the secret: yes, after a new state: 2' ]
