"""Tokens for Amazon MSK with IAM: a signed AWS request, which the broker forwards to AWS to identify the client.

Source: the JAAS options of aws-msk-iam-auth 2.3.6, Amazon's library for Java.
"""

import os
import re
from collections.abc import Mapping
from contextlib import closing
from typing import Any

from kcli_security.security_error import SecurityError
from kcli_security.token_endpoint import Token

DEFAULT_SESSION_NAME = "aws-msk-iam-auth"  # as in Java, since a role's trust policy may require this name
_DOMAIN = re.compile(r"\.(?P<region>[a-z]{2}(?:-[a-z]+)+-\d)\.amazonaws\.com")


def regional_domain(host: str) -> str:
    """The part of a host name that all brokers of its AWS region share; empty for a name that is not Amazon's."""
    domain = _DOMAIN.search(host)
    return domain[0] if domain else ""


def create_token(host: str, options: Mapping[str, str]) -> Token:
    """Sign a token for the region of a broker, as the identity that the JAAS options select. Raises SecurityError."""
    try:
        from aws_msk_iam_sasl_signer import MSKAuthTokenProvider as Signer
        from botocore.credentials import CredentialProvider
        from botocore.exceptions import BotoCoreError, ClientError, NoCredentialsError
        from botocore.parsers import ResponseParserError
        from botocore.session import Session
    except ImportError as error:
        raise SecurityError(
            "AWS_MSK_IAM needs the package aws-msk-iam-sasl-signer-python",
            "Install it with kcli: pipx inject kcli-kafka aws-msk-iam-sasl-signer-python, or kcli-kafka[msk] by pip.",
        ) from error
    has_role = bool(options.get("awsRoleArn"))
    session = Session(profile=options.get("awsProfileName") or None)

    class ConfiguredCredentials(CredentialProvider):  # type: ignore[misc]
        def load(self) -> Any:
            credentials = _assume_role(session, options) if has_role else session.get_credentials()
            if credentials is None:
                raise NoCredentialsError
            return credentials.get_frozen_credentials()

    try:
        region = _region(host, session)
        text, ends_ms = Signer.generate_auth_token_from_credentials_provider(region, ConfiguredCredentials())
    except SecurityError:  # a ValueError, too
        raise
    except NoCredentialsError as error:
        raise SecurityError(
            "No AWS credentials were found",
            "Configure them as for the aws command, then try: aws sts get-caller-identity.",
        ) from error
    # botocore raises OSError for a missing token file or credential_process, and RuntimeError for expired credentials.
    except (BotoCoreError, ClientError, ResponseParserError, OSError, RuntimeError, ValueError) as error:
        reason = " ".join(str(error).split())
        raise SecurityError(
            f"The AWS credentials cannot be used: {reason}", "Try: aws sts get-caller-identity."
        ) from error
    return Token(text, ends_ms / 1000)


def _region(host: str, session: Any) -> str:
    """The region in the host name, or else that of the environment, the session's profile or the default profile."""
    from botocore.session import Session

    if domain := _DOMAIN.search(host):
        return domain["region"]
    region = (
        os.environ.get("AWS_REGION") or session.get_config_variable("region") or Session().get_config_variable("region")
    )
    if not region:
        raise SecurityError("The region of the cluster is unknown", "Set AWS_REGION, for example to eu-west-1.")
    return str(region)


def _assume_role(session: Any, options: Mapping[str, str]) -> Any:
    """Return the credentials of awsRoleArn. The signer's own function takes no external id, keys or STS region."""
    from botocore.credentials import Credentials

    if (key_id := options.get("awsRoleAccessKeyId")) and (secret_key := options.get("awsRoleSecretAccessKey")):
        session.set_credentials(key_id, secret_key, options.get("awsRoleSessionToken") or None)
    request = {
        "RoleArn": options["awsRoleArn"],
        "RoleSessionName": options.get("awsRoleSessionName") or DEFAULT_SESSION_NAME,
    }
    if external_id := options.get("awsRoleExternalId"):
        request["ExternalId"] = external_id
    with closing(session.create_client("sts", options.get("awsStsRegion") or None)) as sts:
        role = sts.assume_role(**request)["Credentials"]
    return Credentials(role["AccessKeyId"], role["SecretAccessKey"], role["SessionToken"])
