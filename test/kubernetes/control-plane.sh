# Part of `cluster`: the network, etcd, the API server, the controller manager and the scheduler.

# add_user NAME USER GROUP: writes NAME.kubeconfig with a new token.
add_user() {
  local token
  token=$(openssl rand -hex 16)
  echo "$token,$2,$2,$3" >>"$state/tokens.csv"
  cat >"$state/$1.kubeconfig" <<END
apiVersion: v1
kind: Config
current-context: test
contexts: [{name: test, context: {cluster: test, user: $1}}]
users: [{name: $1, user: {token: "$token"}}]
clusters:
  - name: test
    cluster:
      server: https://10.66.0.1
      certificate-authority-data: $(base64 --wrap 0 "$state/api.crt")
END
}

write_credentials() (
  umask 077
  openssl ecparam -name prime256v1 -genkey -noout -out "$state/api.key"
  openssl req -x509 -key "$state/api.key" -subj /CN=kubernetes -addext subjectAltName=IP:10.66.0.1,IP:10.67.0.1 -out "$state/api.crt"
  add_user admin admin system:masters
  for node in node-{1..9}; do add_user "$node" "system:node:$node" system:nodes; done
)

create_network() {
  local number
  ip link set lo up
  # Without a fixed address, a bridge takes that of one of its ports, and changes it when that node goes.
  ip link add nodes address 02:00:00:00:00:01 up type bridge
  ip address add 10.66.0.1/24 dev nodes
  # The API server itself listens at the address of the Service `kubernetes`, so no kube-proxy is needed.
  ip address add 10.67.0.1/32 dev lo
  for number in {1..9}; do ip route add "10.68.$number.0/24" via "10.66.0.1$number"; done
  echo 1 >/proc/sys/net/ipv4/ip_forward
}

# Process 1 of the cluster. The process namespaces of the nodes are inside its own, so they end with it.
init_control_plane() {
  trap 'exit 0' TERM
  save_pid control-plane
  mount --types proc proc /proc
  create_network
  cd "$state"
  # The Go programs start faster with fewer garbage collections.
  export GOGC=300
  etcd --data-dir etcd --unsafe-no-fsync &>"$logs/etcd.log" &
  kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address 10.66.0.1 --secure-port 443 \
    --tls-cert-file api.crt --tls-private-key-file api.key --token-auth-file tokens.csv --authorization-mode Node,RBAC \
    --service-account-key-file api.key --service-account-signing-key-file api.key --service-account-issuer https://cluster \
    --service-cluster-ip-range 10.67.0.0/24 --kubelet-preferred-address-types InternalIP &>"$logs/kube-apiserver.log" &
  soon kubectl get --raw /readyz
  local options=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
  kube-controller-manager "${options[@]}" --service-account-private-key-file api.key --root-ca-file api.crt \
    --flex-volume-plugin-dir "$state/plugins" &>"$logs/kube-controller-manager.log" &
  kube-scheduler "${options[@]}" &>"$logs/kube-scheduler.log" &
  wait
}
