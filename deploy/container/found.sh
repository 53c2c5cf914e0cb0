#!/bin/sh
# Runs beside the node that has founded the cluster: creates the first account and, in Kubernetes, hands out join tokens
# while nodes are missing.
#
#   found-cluster DATA JOIN_DIRECTORY NODE_PID
set -u

data=$1 join=$2 node=$3
login=${FIRST_LOGIN:-me}
administrators=cloudsync-administrators
account=${KUBERNETES_ACCOUNT:-/var/run/secrets/kubernetes.io/serviceaccount}
# A token lasts an hour.
token_seconds=1800

pause() {
    sleep "$1"
    kill -0 "$node" 2>/dev/null || exit 0
}

# publish KEY VALUE. Secrets stay out of the arguments of programs, which other users may see.
publish() {
    api=${KUBERNETES_SERVICE_HOST:?}
    case $api in *:*) api="[$api]" ;; esac
    url=https://$api:${KUBERNETES_SERVICE_PORT:?}/api/v1/namespaces/$(cat "$account/namespace")/secrets/$CLUSTER_SECRET
    curl --fail --silent --show-error --max-time 30 --output /dev/null --cacert "$account/ca.crt" --config - "$url" <<REQUEST
request = PATCH
header = "Authorization: Bearer $(cat "$account/token")"
header = "Content-Type: application/merge-patch+json"
data = "{\"data\":{\"$1\":\"$(printf %s "$2" | base64 -w0)\"}}"
REQUEST
}

# Every step may be repeated. The password is told before it is set, so it cannot get lost.
create_account() {
    if ! cloudsync admin user show "$login" >/dev/null 2>&1; then
        if [ -n "${FIRST_PASSWORD_FILE:-}" ]; then
            password=$(head -n 1 "$FIRST_PASSWORD_FILE") || return
            where="the password in $FIRST_PASSWORD_FILE"
        else
            password=${password:-$(head -c 18 /dev/urandom | base64 | tr +/ -_)}
            where="the password $password"
            if [ -n "${CLUSTER_SECRET:-}" ]; then
                publish password "$password" || return
                where="the password in the secret $CLUSTER_SECRET"
            fi
        fi
        printf '%s\n' "$password" | cloudsync admin user create "$login" --password-stdin >/dev/null || return
        echo "Sign in to the web app as $login, with $where"
    fi
    cloudsync group create "$administrators" >/dev/null 2>&1
    cloudsync group add "$administrators" "$login" --manager >/dev/null && rm "$data/first-account-due"
}

until cloudsync admin user list >/dev/null 2>&1; do pause 1; done
if [ -n "${CLUSTER_SECRET:-}" ]; then
    until publish founded yes; do pause 10; done
fi
while [ -e "$data/first-account-due" ] && ! create_account; do
    echo "the first account is not ready; trying again in 10 seconds" >&2
    pause 10
done

issued=0 invited=
while [ -n "${CLUSTER_SECRET:-}" ]; do
    wanted=$(cat "$join/nodes") && members=$(cloudsync admin node list -o json | jq -e 'arrays | length') || members=
    now=$(date +%s)
    if [ -n "$members" ] && [ "$members" -ge "$wanted" ]; then
        # No token lies around that could admit a stranger.
        [ ! -s "$join/token" ] || publish token ""
        invited=
    elif [ -n "$members" ] && { [ "$invited" != "$wanted" ] || [ "$now" -ge $((issued + token_seconds)) ]; }; then
        token=$(cloudsync admin token create --role meta --uses $((wanted - members))) &&
            publish token "$token" && issued=$now invited=$wanted
    fi
    pause 10
done
